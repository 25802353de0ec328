package org.keelfs.cli.admin;

import java.time.Duration;
import java.util.concurrent.Callable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.base.Poll;
import org.keelfs.base.Printable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.InterruptNotice;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.TerminalLine;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.cli.session.UnitOptions;
import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;
import org.keelfs.report.ClusterReport;
import org.keelfs.report.Units;
import org.keelfs.wire.proto.MetadataProto.AcceptNodeRequest;
import org.keelfs.wire.proto.MetadataProto.ChangeNodeRequest;
import org.keelfs.wire.proto.MetadataProto.NodeDuty;
import org.keelfs.wire.proto.MetadataProto.NodeReply;
import org.keelfs.wire.proto.MetadataProto.RemoveNodeRequest;
import org.keelfs.wire.proto.MetadataProto.SetNodeClassRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The subcommands of {@code keelfs node}. */
@Command(
        subcommands = {
            NodeCommand.ListAll.class,
            NodeCommand.Drain.class,
            NodeCommand.Replace.class,
            NodeCommand.Maintenance.class,
            NodeCommand.Accept.class,
            NodeCommand.SetClass.class,
            NodeCommand.Remove.class,
            NodeTurn.class
        })
public class NodeCommand {
    /** The arguments that select a node. */
    static final class Target {
        @Mixin AdminOptions admin = new AdminOptions();

        @Parameters(
                index = "0",
                arity = "0..1",
                paramLabel = "NODE",
                description = "Name of the node.")
        String node = "";

        @Option(
                names = "--id",
                paramLabel = "N",
                description = "ID of the node in `status`, instead of the name.")
        int id;

        @Mixin final JsonOption json = new JsonOption();

        /** Prints the result of a request. The text follows the name of the node. */
        private int say(NodeReply reply, String text) {
            if (json.isSet()) {
                JsonOutput.print(
                        new OrderResult(reply.getNode(), reply.getName(), reply.getChunks()));
            } else {
                System.out.println(name(reply) + " " + text);
            }
            return ExitCode.OK;
        }

        private void check() {
            if (id < 0 || node.isEmpty() == (id == 0)) {
                throw new CliException(ExitCode.USAGE, "give either the name of a node or --id N");
            }
        }

        private ChangeNodeRequest.Builder change(NodeDuty duty) {
            check();
            return ChangeNodeRequest.newBuilder().setNode(node).setId(id).setDuty(duty);
        }

        /**
         * Returns the node's label. The reply does not say whether other nodes share its name, so
         * the number is included if the user selected the node by number.
         */
        private String name(NodeReply reply) {
            return new NodeId(reply.getNode()).label(reply.getName(), id != 0);
        }
    }

    /**
     * @param chunks the number of chunks that have a replica on the node
     */
    record OrderResult(int id, String name, long chunks) {}

    /** Sends a change that does not drain the node. */
    private static NodeReply change(Target target, ChangeNodeRequest.Builder request)
            throws Exception {
        try (var server = target.admin.connect()) {
            return whenCaughtUp(() -> server.changeNode(request.build()));
        }
    }

    /**
     * Retries a request while the remaining nodes are catching up on missed writes, and tells the
     * user why it waits.
     */
    private static NodeReply whenCaughtUp(Callable<NodeReply> order) throws Exception {
        String shown = "";
        while (true) {
            try {
                return order.call();
            } catch (FsException e) {
                if (e.errno() != Errno.EAGAIN) {
                    throw e;
                }
                String text = "waiting: " + e.getMessage();
                if (!text.equals(shown)) {
                    System.err.println(text);
                    shown = text;
                }
            }
            Poll.pause(Duration.ofMillis(POLL_INTERVAL_MS));
        }
    }

    @Command(name = "list", description = "Lists the storage nodes with their states.")
    static final class ListAll implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();

        @Mixin final JsonOption json = new JsonOption();

        @Override
        public Integer call() throws Exception {
            try (var server = admin.connect()) {
                var status = server.status();
                if (json.isSet()) {
                    JsonOutput.print(ClusterReport.nodes(status));
                } else {
                    StatusCommand.nodes(status).print();
                }
            }
            return ExitCode.OK;
        }
    }

    @Command(
            name = "drain",
            description = {
                "Moves all chunks of a storage node to other nodes, and waits for completion.",
                "The node keeps serving requests while it drains. The command may be"
                        + " interrupted and run again.",
                "Refused if no other node can take the chunks."
            })
    static final class Drain implements Callable<Integer> {
        @Mixin Target target = new Target();

        @Option(
                names = "--stop",
                description =
                        "Cancel the drain. The node keeps its remaining chunks and receives new ones again.")
        boolean stop;

        @Override
        public Integer call() throws Exception {
            if (stop) {
                var reply = change(target, target.change(NodeDuty.SERVES));
                return target.say(reply, "gets chunks again");
            }
            return target.say(empty(target, target.change(NodeDuty.DRAINED)), "is empty");
        }
    }

    @Command(
            name = "replace",
            description = {
                "Moves all chunks of a storage node to another one, and waits for completion.",
                "The old node may be dead. Chunks that the new node already holds move to"
                        + " other nodes."
            })
    static final class Replace implements Callable<Integer> {
        @Mixin Target target = new Target();

        @Parameters(
                index = "1",
                arity = "0..1",
                paramLabel = "BY",
                description = "The name of the new node.")
        String replacement = "";

        @Override
        public Integer call() throws Exception {
            if (target.id != 0 && replacement.isEmpty()) { // The only name is that of the new node.
                replacement = target.node;
                target.node = "";
            }
            if (replacement.isEmpty()) { // The server would only empty the old node.
                throw new CliException(
                        ExitCode.USAGE, "the name of the new node is missing or empty");
            }
            var request = target.change(NodeDuty.DRAINED).setReplacement(replacement);
            return target.say(empty(target, request), "is empty: `node remove` forgets it");
        }
    }

    /**
     * The interval between two polls, which is also the minimum time between two lines of output.
     */
    private static final long POLL_INTERVAL_MS = 1_000;

    /** Waits until a node that is drained has no chunk left, and shows the progress. */
    private static NodeReply empty(Target target, ChangeNodeRequest.Builder request)
            throws Exception {
        var line = new TerminalLine();
        try (var server = target.admin.connect();
                var _ =
                        new InterruptNotice(
                                "a drain that has begun goes on; run this command again to follow it, or end it with `keelfs node drain NODE --stop`",
                                Duration.ZERO)) {
            var reply = server.changeNode(request.build());
            long total = reply.getChunks();
            String shown = "";
            while (reply.getChunks() > 0) {
                long left = reply.getChunks();
                // Writes into chunks of snapshots add copies on the same nodes.
                total = Math.max(total, left);
                String text =
                        "%s: %s left%s"
                                .formatted(
                                        target.name(reply),
                                        Plural.of(left, "chunk"),
                                        reply.getMessage().isEmpty()
                                                ? ""
                                                : "; " + reply.getMessage());
                line.show(total - left, total, text);
                if (!line.isShown() && !text.equals(shown)) {
                    System.err.println(text);
                    shown = text;
                }
                Poll.pause(Duration.ofMillis(POLL_INTERVAL_MS));
                // Only ask for progress. Repeating the instruction would undo another
                // administrator's `drain --stop`.
                reply = server.changeNode(request.setId(reply.getNode()).setWaits(true).build());
            }
            line.end(TerminalLine.bar(total, total) + " " + target.name(reply) + ": no chunk left");
            return reply;
        }
    }

    @Command(
            name = "maintenance",
            description = {
                "Announces that a storage node will be temporarily offline.",
                "Its chunks are not copied to other nodes until that time has passed.",
                "Refused if any chunk would lose its quorum.",
                "Waits while the remaining nodes catch up on missed writes."
            })
    static final class Maintenance implements Callable<Integer> {
        @Mixin Target target = new Target();

        @Option(
                names = "--for",
                paramLabel = "TIME",
                defaultValue = "1h",
                converter = UnitOptions.Time.class,
                description = "For how long, as 90s, 30m, 2h or 1d; default: ${DEFAULT-VALUE}.")
        Duration time = Duration.ofHours(1);

        @Option(names = "--stop", description = "End the maintenance.")
        boolean stop;

        @Option(
                names = "--force",
                description =
                        "Do not wait. Proceed even if chunks become unavailable or a drain"
                                + " is cancelled.")
        boolean force;

        @Override
        public Integer call() throws Exception {
            if (stop) {
                var reply = change(target, target.change(NodeDuty.SERVES));
                return target.say(reply, "serves as usual");
            }
            var request =
                    target.change(NodeDuty.MAINTAINED)
                            .setMaintenanceMs(time.toMillis())
                            .setForce(force);
            var reply = change(target, request);
            return target.say(
                    reply,
                    "may be away for %s; its %s there"
                            .formatted(
                                    Units.time(time),
                                    Plural.of(reply.getChunks(), "chunk stays", "chunks stay")));
        }
    }

    @Command(
            name = "accept",
            footer = "%nExample: keelfs node accept node3",
            description = {
                "Accepts the rack and host name in the configuration of a storage node that has moved.",
                "Until then, the node keeps the rack and host name that it joined with."
                        + " Replicas may move afterwards."
            })
    static final class Accept implements Callable<Integer> {
        @Mixin Target target = new Target();

        @Override
        public Integer call() throws Exception {
            target.check();
            var request = AcceptNodeRequest.newBuilder().setNode(target.node).setId(target.id);
            try (var server = target.admin.connect()) {
                NodeReply reply = server.acceptNode(request.build());
                return target.say(reply, reply.getMessage());
            }
        }
    }

    @Command(
            name = "set",
            footer = "%nExample: keelfs node set node3 --class ssd",
            description = {
                "Sets the disk class of a storage node.",
                "Data that belongs on another class then leaves the node."
            })
    static final class SetClass implements Callable<Integer> {
        @Mixin Target target = new Target();

        @Option(
                names = "--class",
                paramLabel = "CLASS",
                required = true,
                converter = UnitOptions.ClassConverter.class,
                description = "nvme, ssd, hdd or none.")
        DiskClass diskClass = DiskClass.NONE;

        @Override
        public Integer call() throws Exception {
            target.check();
            var request =
                    SetNodeClassRequest.newBuilder()
                            .setNode(target.node)
                            .setId(target.id)
                            .setDiskClass(diskClass.toString());
            try (var server = target.admin.connect()) {
                NodeReply reply = server.setNodeClass(request.build());
                if (!reply.getMessage().isEmpty()) {
                    System.err.println("warning: " + Printable.of(reply.getMessage()));
                }
                return target.say(reply, "has class " + diskClass);
            }
        }
    }

    @Command(
            name = "remove",
            description = {
                "Removes a storage node whose store will never come back.",
                "Its chunks are assigned to other nodes. Refused if any chunk would lose"
                        + " its quorum,",
                "or if too few nodes would be left for new files.",
                "Waits while the remaining nodes catch up on missed writes."
            })
    static final class Remove implements Callable<Integer> {
        @Mixin Target target = new Target();

        @Option(
                names = "--force",
                description = "Do not wait. Remove it even if this loses chunks.")
        boolean force;

        @Override
        public Integer call() throws Exception {
            target.check();
            var request =
                    RemoveNodeRequest.newBuilder()
                            .setNode(target.node)
                            .setId(target.id)
                            .setForce(force);
            try (var server = target.admin.connect()) {
                var removed = whenCaughtUp(() -> server.removeNode(request.build()));
                return target.say(
                        removed,
                        "is removed; %s had a replica there"
                                .formatted(Plural.of(removed.getChunks(), "chunk")));
            }
        }
    }
}
