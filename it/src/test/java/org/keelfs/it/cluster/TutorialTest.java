package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs every command of docs/TUTORIAL.md on its host, and compares the output with the page.
 *
 * <p>The hosts have neither the package nor systemd, so the commands that need them have stand-ins.
 * A command that this test does not know fails it.
 */
@Timeout(value = 600, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class TutorialTest {
    private static final Logger LOG = LoggerFactory.getLogger(TutorialTest.class);

    private static final Pattern PROMPT = Pattern.compile("host([1-3])# (.+)");

    private static final Pattern ORDINARY = Pattern.compile("(keelfs|echo|cat|ls|rm|sync) .+");

    /** Addresses, times, counts and sizes, which differ from run to run. */
    private static final Pattern FIGURE = Pattern.compile("\\b\\d[\\d.:TZ-]*( ([KMGT]i)?B)?");

    /** A prompted command, and the lines that the page shows below it. */
    private record Step(int host, String command, List<String> output) {}

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @AutoClose private Hosts hosts;

    private final Map<Integer, Process> servers = new HashMap<>();
    private final Map<Integer, Process> mounts = new HashMap<>();
    private String token = "";

    @Test
    void everyCommandPrintsWhatThePageShows() throws Exception {
        List<Step> steps = readPage();
        assertFalse(steps.isEmpty(), "the page has no commands");
        hosts = new Hosts(directory, 3);
        for (Step step : steps) {
            String output = run(step);
            LOG.info("host{}# {}\n{}", step.host(), step.command(), output);
            assertTrue(matches(step, output), step + " has printed:\n" + output);
        }

        // The first host is gone by now. Its secrets and its tasks must be on both others.
        assertFalse(servers.containsKey(1), "the page does not lose the first host");
        shell(2, "keelfs metadata backup backup").orThrow();
        shell(3, "keelfs metadata backup --verify ../host2/backup").orThrow();
        shell(2, "keelfs cluster invite --client | keelfs cluster join --client").orThrow();
        for (int host : List.of(2, 3)) {
            assertEquals(
                    "written without host1\n",
                    shell(host, "keelfs get new.txt - 2>/dev/null").orThrow());
        }
    }

    private static List<Step> readPage() throws IOException {
        Path page = Path.of(System.getProperty("keelfs.root"), "docs/TUTORIAL.md");
        var steps = new ArrayList<Step>();
        boolean inBlock = false;
        for (String line : Files.readAllLines(page)) {
            Matcher prompt = PROMPT.matcher(line);
            if (line.startsWith("```")) {
                inBlock = !inBlock;
            } else if (prompt.matches()) {
                int host = Integer.parseInt(prompt.group(1));
                steps.add(new Step(host, prompt.group(2), new ArrayList<>()));
            } else if (line.matches("\\s*(\\S+#|\\S*\\$) .*") && !line.startsWith("#")) {
                fail("unknown prompt: " + line);
            } else if (inBlock) {
                steps.getLast().output().add(line);
            }
        }
        return steps;
    }

    /** Runs the command or its stand-in, and returns standard output and standard error. */
    private String run(Step step) throws IOException, InterruptedException {
        int host = step.host();
        switch (step.command()) {
            case "apt install ./keelfs_*.deb" -> {
                // The checkout stands in for the package, which PackageTest covers.
            }
            case "mkdir -p /disk1" -> Files.createDirectories(Path.of(onHost(host, "/disk1")));
            case "mount -t keelfs main /mnt" -> mount(host);
            case "umount /mnt" -> {
                hosts.stop(mounts.remove(host));
                assertFalse(hosts.isMounted(host));
            }
            case "systemctl kill --signal=KILL keelfs-node@1; systemctl stop keelfs-node@1" -> {
                // The paused supervisor cannot restart the node.
                signalSupervisor(host, "STOP");
                servers.get(host)
                        .descendants()
                        .filter(
                                each ->
                                        each.info()
                                                .commandLine()
                                                .orElse("")
                                                .contains(" storage-node "))
                        .forEach(ProcessHandle::destroyForcibly);
            }
            case "systemctl start keelfs-node@1" -> signalSupervisor(host, "CONT");
            case "poweroff --force" ->
                    hosts.destroy(host, servers.remove(host), mounts.remove(host));
            case "keelfs status" -> {
                return awaitStatus(step);
            }
            default -> {
                return runAsWritten(host, step.command());
            }
        }
        return "";
    }

    private void signalSupervisor(int host, String signal) {
        Process terminal = servers.get(host);
        long supervisor = terminal.children().findFirst().orElseThrow().pid();
        shell(host, "kill -%s %d %d".formatted(signal, terminal.pid(), supervisor)).orThrow();
    }

    private String runAsWritten(int host, String command) throws IOException, InterruptedException {
        String output;
        if (command.startsWith("keelfs cluster ")) {
            output = runOnTerminal(host, command.substring("keelfs ".length()));
        } else {
            assertTrue(ORDINARY.matcher(command).matches(), "unknown command: " + command);
            output = shell(host, command).orThrow();
        }
        output.lines().filter(line -> line.startsWith("keelfs-")).forEach(line -> token = line);
        String home = hosts.home(host).toString();
        return output.replace(" --dir " + home, "").replace(home, "");
    }

    /** Runs `cluster create`, `invite` or `join`, and returns what the terminal shows. */
    private String runOnTerminal(int host, String arguments)
            throws IOException, InterruptedException {
        if (arguments.startsWith("cluster invite")) {
            Process invite = hosts.startOnTerminal(host, arguments);
            assertEquals(0, invite.waitFor(), hosts.errors(host));
            hosts.stop(invite);
            return hosts.errors(host);
        }
        Process terminal = hosts.startOnTerminal(host, onHost(host, arguments) + " --foreground");
        servers.put(host, terminal);
        if (arguments.startsWith("cluster join")) {
            hosts.await("the prompt", () -> hosts.errors(host).contains("token: "));
            terminal.outputWriter().append(token).append('\n').flush();
        }
        hosts.await("the servers of host " + host, () -> hosts.errors(host).contains("running"));
        // The status lists the nodes in the order in which they have registered.
        hosts.run(1, "status", "--wait-nodes=" + servers.size(), "--timeout=50").orThrow();
        return hosts.errors(host);
    }

    private void mount(int host) throws IOException {
        Path point = Files.createDirectories(Path.of(onHost(host, "/mnt")));
        mounts.put(host, hosts.start(host, "mount", "main", point.toString()));
        hosts.await("the mount of host " + host, () -> hosts.isMounted(host));
    }

    /** The status follows an event only after some seconds. Its exit code tells the health. */
    private String awaitStatus(Step step) {
        var results = new ArrayList<Shell.Result>();
        hosts.await(
                step.toString(),
                () -> {
                    results.add(shell(step.host(), step.command()));
                    LOG.info("status: {}", results.getLast().output());
                    return matches(step, results.getLast().output());
                });
        Shell.Result last = results.getLast();
        assertEquals(last.output().startsWith("healthy"), last.exitCode() == 0, last.toString());
        return last.output();
    }

    private Shell.Result shell(int host, String command) {
        return hosts.shell(host, "exec 2>&1; " + onHost(host, command));
    }

    /** Fills in the paths of this host. */
    private String onHost(int host, String text) {
        return text.replace("/disk1", hosts.home(host) + "/disk1")
                .replace("/mnt", hosts.home(host) + "/mnt");
    }

    /** Compares all but figures and spacing. In the page, "..." stands for any text. */
    private static boolean matches(Step step, String output) {
        String shown = normalize(String.join("\n", step.output()).replace("...", "\0"));
        String pattern = Pattern.quote(shown).replaceAll("( ?\0)+ ?", "\\\\E.*\\\\Q");
        return normalize(output).matches(pattern);
    }

    private static String normalize(String text) {
        return FIGURE.matcher(text).replaceAll("N").replaceAll("\\s+", " ").strip();
    }
}
