package org.keelfs.it.arch;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** The page of requirements is complete, and cites only tests and commands that exist. */
final class RequirementsTest {
    private static final Path ROOT = Path.of(System.getProperty("keelfs.root"));
    private static final List<String> MODULES =
            List.of("common", "fuse-client", "it", "metadata-server", "storage-node");
    private static final Pattern TEST_METHOD =
            Pattern.compile("(?s)@(?:Test|ParameterizedTest|Scene)\\b.*?\\bvoid (\\w+)\\(");
    private static final Pattern OPTION = Pattern.compile("(--[a-z-]+)");
    private static final Pattern PROGRAM = Pattern.compile("-cp \\S+ (org\\.keelfs\\.it[\\w.]+)");

    /** All test classes, and all their tests as {@code Class#method}. */
    private static final Set<String> TESTS = new HashSet<>();

    private final String page;

    RequirementsTest() throws IOException {
        page = Files.readString(ROOT.resolve("docs/REQUIREMENTS.md"));
    }

    // The sources are read because the tests of other modules are not on the class path.
    @BeforeAll
    static void findAllTests() throws IOException {
        for (String module : MODULES) {
            for (Path file : files(module + "/src/test/java", "Test.java")) {
                String type = file.getFileName().toString().replace(".java", "");
                TESTS.add(type);
                found(TEST_METHOD, Files.readString(file))
                        .forEach(method -> TESTS.add(type + "#" + method));
            }
        }
    }

    @Test
    void eachRequirementHasOneRowWithACommandAndATest() {
        List<String> ids =
                Stream.of(
                                ids("disk", 11),
                                ids("disk2", 10),
                                ids("gfs", 62),
                                ids("vault", 24),
                                ids("chunk", 17),
                                ids("mistake", 3))
                        .flatMap(List::stream)
                        .toList();
        assertEquals(ids, cited("(?m)^\\| (\\w+-\\d+) \\|"));
        assertEquals(ids, cited("(?m)^\\| (\\w+-\\d+) \\| .+ \\| .*`.* \\| `\\w+Test#.+` \\|$"));
    }

    @Test
    void citedTestsExist() {
        assertEquals(
                List.of(),
                cited("\\b([A-Z]\\w*Test\\b(?:#\\w+)?)").stream()
                        .filter(test -> !TESTS.contains(test))
                        .toList());
    }

    @Test
    void theCommandLineAcceptsTheCitedCommands() throws ClassNotFoundException {
        var keelfs = new CommandLine(Class.forName("org.keelfs.cli.AllCommands"));
        keelfs.setCaseInsensitiveEnumValuesAllowed(true);
        var complaints = new ArrayList<String>();
        // The scripts up and down pass their arguments to the commands of these names.
        for (String command : cited("`(?:keelfs |scripts/(?=up|down))([^`]+)`")) {
            try {
                keelfs.parseArgs(command.split(" ", -1));
            } catch (CommandLine.ParameterException e) {
                complaints.add(command + ": " + e.getMessage());
            }
        }
        assertEquals(List.of(), complaints);
    }

    @Test
    void citedScriptsExistAndNameTheirOptions() throws IOException {
        var complaints = new ArrayList<String>();
        for (String command : cited("`(scripts/(?!up\\b|down\\b)[^`]+)`")) {
            Path script = ROOT.resolve(command.split(" ", 2)[0]);
            if (!Files.isExecutable(script)) {
                complaints.add(command);
                continue;
            }
            var source = new StringBuilder(Files.readString(script));
            // A script may leave its options to the program that it starts.
            for (String program : found(PROGRAM, source.toString())) {
                String file = "it/src/main/java/" + program.replace('.', '/') + ".java";
                source.append(Files.readString(ROOT.resolve(file)));
            }
            if (!found(OPTION, source.toString()).containsAll(found(OPTION, command))) {
                complaints.add(command);
            }
        }
        assertEquals(List.of(), complaints);
    }

    private static List<String> ids(String group, int count) {
        return IntStream.rangeClosed(1, count).mapToObj(i -> group + "-" + i).toList();
    }

    private List<String> cited(String pattern) {
        return found(Pattern.compile(pattern), page);
    }

    private static List<String> found(Pattern pattern, String text) {
        return pattern.matcher(text).results().map(match -> match.group(1)).toList();
    }

    private static List<Path> files(String directory, String suffix) throws IOException {
        try (var files = Files.walk(ROOT.resolve(directory))) {
            return files.filter(file -> file.toString().endsWith(suffix)).toList();
        }
    }
}
