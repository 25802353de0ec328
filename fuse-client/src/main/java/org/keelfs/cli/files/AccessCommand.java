package org.keelfs.cli.files;

import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Plural;
import org.keelfs.base.Printable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.VolumePath;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.model.Attributes;
import org.keelfs.namespace.Acl;
import org.keelfs.namespace.Modes;
import org.keelfs.wire.proto.PeopleProto.NamedId;
import org.keelfs.wire.proto.PeopleProto.ResolveNamesRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs access}. */
@Command(
        name = "access",
        footer = "%nExample: keelfs access grant /mnt/keelfs/projects staff write",
        description = "Gives groups access to a tree of a volume, by ACLs.",
        subcommands = {
            AccessCommand.GrantAccess.class,
            AccessCommand.RevokeAccess.class,
            AccessCommand.ShowAccess.class
        })
public final class AccessCommand {
    private static boolean isWrite(String right) {
        if (!right.equals("read") && !right.equals("write")) {
            throw new CliException(
                    ExitCode.USAGE, "the permission is read or write, not " + Printable.of(right));
        }
        return right.equals("write");
    }

    /** Base class of the commands that change one group's access to a tree. */
    abstract static class OnTree implements Callable<Integer> {
        @Mixin VolumeSession.Options options = new VolumeSession.Options();

        @Parameters(index = "0", paramLabel = "DIR", description = VolumePath.HELP + ".")
        String path = "";

        @Parameters(
                index = "1",
                paramLabel = "GROUP",
                description = "A group or a user of the cluster, or a gid.")
        String group = "";

        /**
         * Applies the change and returns the exit code. A path that is denied does not stop the
         * change of the others.
         */
        int change(TreeChange change) throws IOException {
            var refused = new LinkedHashSet<String>();
            path = options.locate(path);
            try (var session = options.open()) {
                change.run(new TreeAccess(session), gid(session), refused::add);
            }
            if (!refused.isEmpty()) {
                throw new CliException(
                        ExitCode.REFUSED,
                        "permission denied for %s, first %s; only the owner or root changes an ACL"
                                .formatted(
                                        Plural.of(refused.size(), "path"),
                                        Printable.of(refused.getFirst())));
            }
            return ExitCode.OK;
        }

        private int gid(VolumeSession session) {
            if (group.matches("[0-9]{1,10}") && Long.parseLong(group) < 0xFFFF_FFFFL) {
                return Integer.parseUnsignedInt(group);
            }
            List<NamedId> found =
                    group.matches("[!-~]{1,64}")
                            ? session.resolve(ResolveNamesRequest.newBuilder().addNames(group))
                            : List.of();
            if (found.isEmpty()) {
                throw new CliException(
                        ExitCode.NOT_FOUND, "no such group or user: " + Printable.of(group));
            }
            return found.getFirst().getId();
        }
    }

    private interface TreeChange {
        void run(TreeAccess access, int gid, Consumer<String> onRefused);
    }

    @Command(
            name = "grant",
            description = "Lets a group read or write a tree, including files created later.")
    static final class GrantAccess extends OnTree {
        @Parameters(
                index = "2",
                paramLabel = "read|write",
                description = "The permission; write includes read.")
        String right = "";

        @Override
        public Integer call() throws IOException {
            int permissions = isWrite(right) ? Modes.READ | Modes.WRITE : Modes.READ;
            return change(
                    (access, gid, onRefused) -> {
                        access.grant(path, gid, permissions, onRefused);
                        String closed = access.closedParent(path, gid);
                        if (closed != null) {
                            System.err.printf(
                                    "note: %s may not search %s, which is on the way%n",
                                    group, Printable.of(closed));
                        }
                    });
        }
    }

    @Command(
            name = "revoke",
            description = "Revokes the permissions that `access grant` gave to a group.")
    static final class RevokeAccess extends OnTree {
        @Parameters(
                index = "2",
                arity = "0..1",
                paramLabel = "read|write",
                description = "Revoking write keeps read permission; default: revoke both.")
        String right = "read";

        @Override
        public Integer call() throws IOException {
            boolean onlyWrite = isWrite(right);
            return change(
                    (access, gid, onRefused) -> access.revoke(path, gid, onlyWrite, onRefused));
        }
    }

    /**
     * One line of {@code show}.
     *
     * @param inherited whether the line comes from the default ACL
     */
    record ListedAccess(
            String kind,
            @Nullable String name,
            @Nullable Long id,
            String rights,
            boolean inherited) {}

    @Command(
            name = "show",
            description = "Shows who may use a directory or a file, and what new files inherit.")
    static final class ShowAccess implements Callable<Integer> {
        @Mixin VolumeSession.Options options = new VolumeSession.Options();

        @Parameters(index = "0", paramLabel = "DIR", description = VolumePath.HELP + ".")
        String path = "";

        @Mixin final JsonOption json = new JsonOption();

        @Override
        public Integer call() throws IOException {
            var lines = new ArrayList<ListedAccess>();
            path = options.locate(path);
            try (var session = options.open()) {
                Attributes inode = session.files().attributes(path);
                for (Acl.AclGrant right :
                        new TreeAccess(session).acl(inode).permissions(inode.uid(), inode.gid())) {
                    lines.add(listed(session, right, right.id(), false));
                }
                Acl inherited = new TreeAccess(session).defaultAcl(inode);
                if (inherited != null) {
                    for (Acl.AclGrant right : inherited.permissions(inode.uid(), inode.gid())) {
                        // Omit the ids of the owner entries, because a new file has its own
                        // owners.
                        lines.add(
                                listed(
                                        session,
                                        right,
                                        right.kind().startsWith("own") ? null : right.id(),
                                        true));
                    }
                }
            }
            if (json.isSet()) {
                JsonOutput.print(lines);
                return ExitCode.OK;
            }
            Table table = new Table().left("FOR", "KIND", "NAME", "ID", "RIGHTS");
            for (ListedAccess line : lines) {
                table.add(
                        line.inherited ? "new files" : "this",
                        line.kind,
                        line.name == null ? "-" : line.name,
                        line.id == null ? "-" : line.id,
                        line.rights);
            }
            table.print();
            return ExitCode.OK;
        }

        private static ListedAccess listed(
                VolumeSession session,
                Acl.AclGrant right,
                @Nullable Integer id,
                boolean inherited) {
            List<NamedId> found =
                    id == null
                            ? List.of()
                            : session.resolve(ResolveNamesRequest.newBuilder().addIds(id));
            String name =
                    found.stream()
                            .filter(each -> each.getUser() || right.kind().endsWith("group"))
                            .map(NamedId::getName)
                            .findFirst()
                            .orElse(null);
            int bits = right.permissions();
            String letters =
                    ((bits & Modes.READ) == 0 ? "-" : "r")
                            + ((bits & Modes.WRITE) == 0 ? "-" : "w")
                            + ((bits & Modes.EXECUTE) == 0 ? "-" : "x");
            return new ListedAccess(
                    right.kind(),
                    name,
                    id == null ? null : Integer.toUnsignedLong(id),
                    letters,
                    inherited);
        }
    }
}
