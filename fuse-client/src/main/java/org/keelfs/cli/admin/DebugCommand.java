package org.keelfs.cli.admin;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.LocalDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import java.util.zip.ZipOutputStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.TerminalLine;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.report.ClusterReport;
import org.keelfs.rpc.RpcException;
import org.keelfs.wire.proto.MetadataProto.MountStatus;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs debug}. */
@Command(
        name = "debug",
        footer = "%nExample: keelfs debug collect",
        description = "Collects what a bug report needs.",
        subcommands = DebugCommand.Collect.class)
public final class DebugCommand {
    @Command(
            name = "collect",
            description = {
                "Packs logs, settings, metrics, threads and the state of the cluster into one file.",
                "It asks the metadata server, all storage nodes and all mounts.",
                "The archive contains file names and host names, but no file contents,"
                        + " passwords or keys."
            })
    static final class Collect implements Callable<Integer> {
        private static final DateTimeFormatter TIME =
                DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss");

        @Mixin AdminOptions admin = new AdminOptions();

        @Parameters(
                arity = "0..1",
                paramLabel = "FILE",
                description = "A new ZIP file; default: keelfs-debug-TIME.zip here.")
        @Nullable Path file;

        private final List<String> missing = new ArrayList<>();

        @FunctionalInterface
        private interface Question {
            byte[] ask() throws InterruptedException;
        }

        @Override
        public Integer call() throws Exception {
            Path to =
                    file == null
                            ? Path.of("keelfs-debug-" + LocalDateTime.now().format(TIME) + ".zip")
                            : file;
            try (var server = admin.connect()) {
                StatusReply status = server.status();
                // The logs name the files and processes of all users.
                var ownerOnly = PosixFilePermissions.fromString("rw-------");
                OutputStream out =
                        Channels.newOutputStream(
                                Files.newByteChannel(
                                        to,
                                        Set.of(
                                                StandardOpenOption.CREATE_NEW,
                                                StandardOpenOption.WRITE),
                                        PosixFilePermissions.asFileAttribute(ownerOnly)));
                // Delete the incomplete file on any failure, including Ctrl-C and a disk that
                // fills up on the last bytes.
                var abandon = new Thread(() -> to.toFile().delete());
                Runtime.getRuntime().addShutdownHook(abandon);
                try (var zip = new ZipOutputStream(out)) {
                    collect(server, status, zip);
                }
                var _ = Runtime.getRuntime().removeShutdownHook(abandon);
            }
            missing.forEach(System.err::println);
            System.out.println(to);
            return ExitCode.OK;
        }

        private void collect(AdminConnection server, StatusReply status, ZipOutputStream zip)
                throws IOException, InterruptedException {
            var line = new TerminalLine();
            add(zip, "status.json", JsonOutput.text(ClusterReport.of(status)));
            int total = 1 + status.getNodesCount() + status.getMountsCount();
            line.show(TerminalLine.bar(0, total) + " metadata server");
            add(zip, "metadata-server", () -> server.diagnose(0));
            int done = 1;
            for (NodeStatus node : status.getNodesList()) {
                String name = "node-" + node.getNode() + "-" + node.getName();
                line.show(TerminalLine.bar(done++, total) + " " + name);
                add(zip, name, () -> server.diagnose(node));
            }
            for (MountStatus mount : status.getMountsList()) {
                String name = "mount-" + mount.getSession();
                line.show(TerminalLine.bar(done++, total) + " " + name);
                add(zip, name, () -> server.diagnose(mount.getSession()));
            }
            add(zip, "missing.txt", String.join("\n", missing));
            line.show("");
        }

        private static void add(ZipOutputStream zip, String name, String text) throws IOException {
            zip.putNextEntry(new ZipEntry(name));
            zip.write(text.getBytes(StandardCharsets.UTF_8));
            zip.closeEntry();
        }

        /**
         * Sanitizes a name that a peer chose, so that it can neither escape its directory nor send
         * control characters to a terminal.
         */
        private static String fileName(ZipEntry entry) {
            return entry.getName().replaceAll("[^A-Za-z0-9._-]", "_");
        }

        /**
         * Adds what a process sent, in a directory of its own. A process that does not respond is
         * listed as missing.
         */
        private void add(ZipOutputStream zip, String process, Question question)
                throws IOException, InterruptedException {
            byte[] packed;
            try {
                packed = question.ask();
            } catch (RpcException | FsException e) {
                missing.add(process + " is missing: " + e.getMessage());
                return;
            }
            try (var from = new ZipInputStream(new ByteArrayInputStream(packed))) {
                for (ZipEntry entry = from.getNextEntry();
                        entry != null;
                        entry = from.getNextEntry()) {
                    zip.putNextEntry(new ZipEntry(process + "/" + fileName(entry)));
                    from.transferTo(zip);
                    zip.closeEntry();
                }
            }
        }
    }
}
