package org.keelfs.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayOutputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.BindException;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.cli.output.CheckedOutput;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.config.ConfigException;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import picocli.CommandLine;

final class KeelfsTest {
    private final PrintStream realOut = System.out;
    private final PrintStream realErr = System.err;
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();

    @TempDir Path temp;

    @BeforeEach
    void capture() {
        System.setOut(new PrintStream(out, true, StandardCharsets.UTF_8));
        System.setErr(new PrintStream(err, true, StandardCharsets.UTF_8));
    }

    @AfterEach
    void giveBack() {
        System.setOut(realOut);
        System.setErr(realErr);
    }

    private String onlyErrorLine() {
        List<String> lines = err.toString(StandardCharsets.UTF_8).lines().toList();
        assertEquals(1, lines.size(), () -> String.join("\n", lines));
        return lines.getFirst();
    }

    @Test
    void theHelpOfEachCommandHasAValidExample() {
        Keelfs.commandLine("")
                .getSubcommands()
                .forEach(
                        (name, command) -> {
                            if (!command.getCommandSpec().usageMessage().hidden()
                                    && !name.equals("completion")) {
                                String footer =
                                        String.join(
                                                "",
                                                command.getCommandSpec().usageMessage().footer());
                                assertTrue(footer.contains("Example: keelfs " + name), name);
                                var _ =
                                        Keelfs.commandLine(name)
                                                .parseArgs(
                                                        footer.replaceAll(
                                                                        "(?s).*Example: keelfs | [>|].*",
                                                                        "")
                                                                .split(" "));
                            }
                        });
    }

    /** A backup beside the mount, and what a program wrote while nothing was mounted. */
    @Test
    void purgeLeavesTheFilesOfOthers() throws Exception {
        Path run = Files.createDirectory(temp.resolve("run"));
        for (String name : List.of("conf", "data", "mnt1", "mnt2")) {
            Files.createDirectory(run.resolve(name));
        }
        Path backup = Files.writeString(run.resolve("mnt1.tar"), "a");
        Path written = Files.writeString(run.resolve("mnt2/b"), "b");
        assertEquals(ExitCode.OK, Keelfs.run("down", "--dir", run.toString(), "--purge"));
        try (var left = Files.list(run)) {
            assertEquals(Set.of(backup, written.getParent()), left.collect(Collectors.toSet()));
        }
        assertTrue(Files.exists(written));
    }

    /** Down would remove them. */
    @Test
    void upRefusesADirectoryWithFilesOfOthers() throws Exception {
        Path data = Files.createDirectories(temp.resolve("project/data"));
        Files.writeString(data.resolve("thesis"), "a");
        String project = data.getParent().toString();
        assertEquals(ExitCode.IN_USE, Keelfs.run("up", "--dir", project));
        assertTrue(onlyErrorLine().contains(data + " has files of others"), () -> onlyErrorLine());
    }

    @Test
    void upRefusesACopyOfAnotherClustersDirectory() throws Exception {
        Path original = temp.resolve("original");
        Files.writeString(
                Files.createDirectories(original.resolve("conf")).resolve("cluster.yaml"),
                "nodes: 3");
        Path copied = Files.createDirectories(temp.resolve("copy/conf"));
        Files.writeString(
                copied.resolve("metadata1.yaml"),
                "data-dir: " + original.resolve("data/metadata1"));
        assertEquals(ExitCode.IN_USE, Keelfs.run("up", "--dir", copied.getParent().toString()));
        assertTrue(
                onlyErrorLine().contains("a store of the cluster in " + original),
                () -> onlyErrorLine());
    }

    @Test
    void anArgumentThatBeginsWithAnAtSignIsNotReadFromAFile() throws Exception {
        String target = "@" + Files.writeString(temp.resolve("latest"), "/victim");
        var put = Keelfs.commandLine("put").parseArgs("put", "f", target).subcommand();
        assertEquals(target, put.matchedPositionalValue(1, ""));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "2025-03-01",
                "2025-03-01 00:00",
                "2025-03-01T00:00:00Z",
                "2025-03-01T01:00+01:00"
            })
    void theAuditLogIsSearchedFromADate(String date) {
        var audit =
                Keelfs.commandLine("audit")
                        .parseArgs("audit", "show", "--since", date)
                        .subcommand();
        assertEquals(1_740_787_200_000L, audit.subcommand().matchedOptionValue("--since", 0L));
    }

    @Test
    void thePeriodsOfAScheduleAreTimesLikeAnyOther() {
        var snapshot =
                Keelfs.commandLine("snapshot")
                        .parseArgs("snapshot", "schedule", "--keep", "5min:3, 1h30m:2, 1w:4")
                        .subcommand();
        assertEquals("5m:3,90m:2,7d:4", snapshot.subcommand().matchedOptionValue("--keep", ""));
    }

    @Nested
    final class BadCommandLines {
        @ParameterizedTest
        @ValueSource(strings = {"mkdir \"a\"", "mkdir 'a b'", "rename a b/\"c\"", "mkdir caf\351"})
        void aBatchWithQuotesOrInAnotherEncodingIsRefusedWithTheLine(String line) throws Exception {
            Path batch = temp.resolve("batch");
            Files.writeString(
                    batch, "\357\273\277mkdir it's \r\n" + line, StandardCharsets.ISO_8859_1);
            assertEquals(
                    ExitCode.USAGE,
                    Keelfs.run("batch", batch.toString(), "--dir", temp.toString()));
            assertTrue(
                    onlyErrorLine().matches(".*line 2: (quotes|not UTF-8).*"),
                    () -> onlyErrorLine());
        }

        @ParameterizedTest
        @ValueSource(strings = {"two\nlines", "caf\351 au lait", "a blank follows \n"})
        void aNewVolumeNeedsAPasswordThatCanBeTyped(String password) throws Exception {
            Path file =
                    Files.writeString(temp.resolve("pass"), password, StandardCharsets.ISO_8859_1);
            Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
            String line = "volume create v --dir %s --password-file %s".formatted(temp, file);
            assertEquals(ExitCode.USAGE, Keelfs.run(line.split(" ", -1)));
            assertTrue(onlyErrorLine().contains(file + ": line "), () -> onlyErrorLine());
        }

        @ParameterizedTest
        @ValueSource(
                strings = {
                    "frobnicate",
                    "help frobnicate",
                    "help mount main",
                    "--frobnicate",
                    "mount",
                    "mount main",
                    "mount main /tmp more",
                    "mount main /tmp -o frob=1,volume=x",
                    "storage-node",
                    "storage-node --confg x",
                    "up --nods 3",
                    "up --nodes",
                    "up --nodes three",
                    "up --nodes 0",
                    "up --replicas 9",
                    "up --replicas 3 --nodes 2",
                    "up --mounts 0",
                    "down --frob",
                    "down --dir",
                    "metadata-server --config",
                    "pki",
                    "pki issue",
                    "pki issue node1",
                    "pki issue node1=king",
                    "pki issue node1=node a/b=node",
                    "pki issue node1=node --host a/b",
                    "cluster invite --volume other",
                    "volume",
                    "volume create",
                    "volume create main --replicas 9",
                    "volume create main --owner root",
                    "volume create main --owner 0:-1",
                    "put one",
                    "status --wait-nodes many",
                    "heal",
                    "heal --rate 0",
                    "heal --dir other pause",
                    "node replace one",
                    "node replace --id 1",
                    "node replace --id 1 one two",
                    "node drain",
                    "node remove one --id 1",
                    "nfs export /tmp --to 999.0.0.0/8",
                    "nfs export /tmp --to 10.0.0.0/33",
                    "fsck --from-one-replica",
                    "node maintenance one --for ever",
                    "bench /tmp --files 0",
                    "audit show --since 01/02/2025",
                    "audit show --since 2025-02-30",
                    "audit verify --since 2999-01-01",
                    "config describe nothing"
                })
        void endWithTwoAndOneLine(String line) {
            assertEquals(ExitCode.USAGE, Keelfs.run(line.split(" ")));
            assertTrue(onlyErrorLine().startsWith("keelfs"), () -> onlyErrorLine());
        }

        @ParameterizedTest
        @ValueSource(
                strings = {
                    "status --config %s/none.yaml",
                    "status --dir %s/none",
                    "ls --dir %s/none",
                    "mount main %s --config %s/none.yaml",
                    "status --config %s/garbled.yaml",
                    "status --config %s/unknown.yaml",
                    "mount main %s --config %s/unknown.yaml"
                })
        void unusableConfigurationEndsWithTwoAndNamesTheFile(String line) throws Exception {
            Files.writeString(temp.resolve("garbled.yaml"), "{ a: [");
            Files.writeString(
                    temp.resolve("unknown.yaml"),
                    "frob: 1\nmetadata-port: 1\nca: a\ncert: b\nkey: c\n");
            String[] words = line.replace("%s", temp.toString()).split(" ");
            assertEquals(ExitCode.USAGE, Keelfs.run(words), () -> onlyErrorLine());
            assertTrue(onlyErrorLine().contains(words[words.length - 1]), () -> onlyErrorLine());
        }
    }

    @Nested
    final class ExitCodes {
        @Test
        void tellKindsOfFailureApart() {
            assertEquals(ExitCode.USAGE, ExitCode.of(new ConfigException("x")));
            assertEquals(ExitCode.NOT_FOUND, ExitCode.of(new NoSuchFileException("x")));
            assertEquals(ExitCode.NOT_FOUND, ExitCode.of(new FsException(Errno.ENOENT)));
            assertEquals(ExitCode.REFUSED, ExitCode.of(new FsException(Errno.EKEYREJECTED)));
            assertEquals(ExitCode.REFUSED, ExitCode.of(new RpcException(RpcStatus.REFUSED, "x")));
            assertEquals(
                    ExitCode.UNREACHABLE,
                    ExitCode.of(new RpcException(RpcStatus.UNREACHABLE, "x")));
            assertEquals(ExitCode.FAILURE, ExitCode.of(new IllegalStateException("x")));
        }

        /** mount.keelfs tries a line of /etc/fstab again only after this code. */
        @Test
        void aServerThatStillWaitsForItsNodesIsWorthAnotherAttempt() {
            var starting = new RpcException(RpcStatus.BUSY, "waits for the storage nodes");
            assertEquals(
                    ExitCode.UNREACHABLE,
                    ExitCode.of(new FsException(Errno.EIO, "cannot open a session", starting)));
        }

        @Test
        void theCauseCountsWhereTheFailureItselfSaysNothing() {
            assertEquals(
                    ExitCode.IN_USE,
                    ExitCode.of(new java.io.IOException("port 1", new BindException("taken"))));
        }
    }

    /** As from {@code node replace node1 "$NEW"} without a value. */
    @Test
    void aNodeIsNotReplacedByNothing() {
        assertEquals(ExitCode.USAGE, Keelfs.run("node", "replace", "node1", ""));
        assertTrue(onlyErrorLine().contains("empty"), () -> onlyErrorLine());
    }

    /** The limit counts bytes, not characters. */
    @Test
    void aRackNameThatNoNodeCouldRegisterIsRefused() {
        Path dir = temp.resolve("host");
        assertEquals(
                ExitCode.USAGE,
                Keelfs.run(
                        "cluster",
                        "create",
                        "--name=a",
                        "--foreground",
                        "--dir=" + dir,
                        "--node=" + temp,
                        "--rack=" + "ä".repeat(128)));
        assertTrue(onlyErrorLine().contains("at most 255 bytes"), () -> onlyErrorLine());
        assertTrue(Files.notExists(dir));
    }

    private String outputOf(String... arguments) {
        out.reset();
        assertEquals(ExitCode.OK, Keelfs.run(arguments));
        return out.toString(StandardCharsets.UTF_8);
    }

    @Test
    void withoutArgumentsTheCommandsAndExitCodesAreListed() {
        String overview = outputOf();
        assertTrue(overview.contains("\n  mount ") && overview.contains("Exit codes:"), overview);
        assertEquals(overview, outputOf("help"));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "mount",
                "cluster create",
                "cluster invite",
                "cluster join",
                "volume create",
                "volume list",
                "volume info",
                "snapshot create",
                "snapshot list",
                "snapshot schedule",
                "user add",
                "quota set",
                "nfs export"
            })
    void theHelpOfAFirstCommandHasAValidExampleAndNoExitCodes(String command) {
        String help = outputOf(("help " + command).split(" "));
        assertEquals(outputOf((command + " --help").split(" ")), help);
        assertTrue(
                help.contains("Example: keelfs " + command) && !help.contains("Exit codes:"), help);
        String[] example = help.replaceAll("(?s).*Example: keelfs ", "").strip().split("\\s+");
        var _ = Keelfs.commandLine(example[0]).parseArgs(example);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            textBlock =
                    """
        muont main /mnt | keelfs: unknown command 'muont'; did you mean 'mount'?
        unmount /mnt | keelfs: unknown command 'unmount'; did you mean 'umount'?
        volume craete a | keelfs volume: unknown command 'craete'; did you mean 'create'?
        help volume lsit | keelfs volume: unknown command 'lsit'; did you mean 'list'?
        volume ls | keelfs volume: unknown command 'ls'; did you mean 'list'?
        --dir run status | keelfs: --dir belongs after the command
        status --jsno | keelfs status: unknown option '--jsno'; did you mean '--json'?
        storage-node --confg=x | keelfs storage-node: unknown option '--confg'; did you mean '--config'?
        frobnicate | keelfs: unknown command 'frobnicate'
        """)
    void aTypoGetsTheNearestName(String line, String message) {
        assertEquals(ExitCode.USAGE, Keelfs.run(line.split(" ")));
        assertTrue(onlyErrorLine().startsWith(message + " (see "), () -> onlyErrorLine());
    }

    @Test
    void everyCommandHasHelp() {
        var waiting = new ArrayList<>(List.of(Keelfs.commandLine("")));
        while (!waiting.isEmpty()) {
            CommandLine command = waiting.removeLast();
            waiting.addAll(command.getSubcommands().values());
            var words =
                    new ArrayList<>(List.of(command.getCommandSpec().qualifiedName().split(" ")));
            words.removeFirst();
            words.add("--help");
            out.reset();
            assertEquals(ExitCode.OK, Keelfs.run(words.toArray(String[]::new)), words::toString);
            assertTrue(out.toString(StandardCharsets.UTF_8).startsWith("Usage: keelfs"));
        }
        assertEquals("", err.toString(StandardCharsets.UTF_8));
    }

    @Test
    void outputThatIsLostIsAFailure() throws Exception {
        try (var full = new FileOutputStream("/dev/full")) {
            assertEquals(
                    ExitCode.FAILURE,
                    CheckedOutput.run(full, () -> Keelfs.run("config", "describe", "admin")));
        }
        assertTrue(onlyErrorLine().contains("No space left on device"), () -> onlyErrorLine());
    }

    /** As in {@code keelfs ls | head}. */
    @Test
    void aReaderThatHasEnoughIsNoFailure() throws Exception {
        Pipe pipe = Pipe.open();
        pipe.source().close();
        try (var out = Channels.newOutputStream(pipe.sink())) {
            assertEquals(
                    ExitCode.OK,
                    CheckedOutput.run(out, () -> Keelfs.run("config", "describe", "admin")));
        }
        assertEquals("", err.toString(StandardCharsets.UTF_8));
    }

    @Test
    void completionNamesTheCommands() {
        assertEquals(ExitCode.OK, Keelfs.run("completion"));
        assertTrue(out.toString(StandardCharsets.UTF_8).contains("storage-node"));
    }

    @Test
    void settingsOfAMountAreDocumented() {
        assertEquals(ExitCode.OK, Keelfs.run("config", "describe", "mount"));
        assertTrue(out.toString(StandardCharsets.UTF_8).contains("# write-buffer: auto\n"));
    }

    @Test
    void anAuthorityIsMadeOnceAndIssues() throws Exception {
        String pki = temp.resolve("pki").toString();
        assertEquals(ExitCode.OK, Keelfs.run("pki", "init", "--pki", pki));
        assertEquals(ExitCode.IN_USE, Keelfs.run("pki", "init", "--pki", pki));
        byte[] authority = Files.readAllBytes(Path.of(pki, "ca.crt"));
        assertEquals(ExitCode.OK, Keelfs.run("pki", "init", "--pki", pki, "--if-absent"));
        assertEquals(
                ExitCode.OK, Keelfs.run("pki", "issue", "--pki", pki, "n1=node", "root=admin"));
        assertEquals(
                "rw-------",
                PosixFilePermissions.toString(
                        Files.getPosixFilePermissions(Path.of(pki, "n1.key"))));
        byte[] first = Files.readAllBytes(Path.of(pki, "n1.crt"));
        assertEquals(
                ExitCode.OK, Keelfs.run("pki", "issue", "--pki", pki, "--if-absent", "n1=node"));
        assertTrue(java.util.Arrays.equals(first, Files.readAllBytes(Path.of(pki, "n1.crt"))));
        assertTrue(java.util.Arrays.equals(authority, Files.readAllBytes(Path.of(pki, "ca.crt"))));
    }

    @Test
    void benchLeavesNothingBehind() throws Exception {
        assertEquals(
                ExitCode.OK,
                Keelfs.run("bench", temp.toString(), "--size=2M", "--files=5", "--operations=5"));
        assertEquals(8, out.toString(StandardCharsets.UTF_8).lines().count());
        try (var left = Files.list(temp)) {
            assertEquals(0, left.count());
        }
    }

    @Test
    void theHelpListsEachCommandOnceBelowItsTask() {
        var all = Keelfs.commandLine("");
        String help = all.getUsageMessage();
        assertTrue(help.contains("\nMonitor:\n  status "), help);
        all.getSubcommands()
                .forEach(
                        (name, command) ->
                                assertEquals(
                                        command.getCommandSpec().usageMessage().hidden() ? 0 : 1,
                                        help.lines()
                                                .filter(line -> line.startsWith("  " + name + " "))
                                                .count(),
                                        name + " in CommandGroups"));
    }

    @Test
    void downLeavesTheDirectoryOfCoordAlone(@TempDir Path run) throws IOException {
        Path options =
                Files.createFile(Files.createDirectory(run.resolve("conf")).resolve("coord.yaml"));
        assertEquals(ExitCode.FAILURE, Keelfs.run("down", "--purge", "--dir", run.toString()));
        assertTrue(onlyErrorLine().contains("Ctrl-C"), () -> onlyErrorLine());
        assertTrue(Files.exists(options));
    }
}
