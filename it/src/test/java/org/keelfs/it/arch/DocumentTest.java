package org.keelfs.it.arch;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Documents and code name only what is there. */
final class DocumentTest {
    private static final int LINE_MAX = 100;

    private static final String OVERVIEW = "docs/DESIGN.md";
    private static final List<String> SOURCES =
            List.of(
                    "common/src",
                    "docs",
                    "fuse-client/src",
                    "it/src",
                    "metadata-server/src",
                    "README.md",
                    "scripts",
                    "storage-node/src");

    private static final Pattern TYPE = Pattern.compile("\\b(?:[A-Z][a-z]+){2,}\\b");
    private static final Pattern QUOTED_TYPE = Pattern.compile("`((?:[A-Z][a-z]+){2,})`");
    private static final Pattern LINK = Pattern.compile("\\]\\(([^):]+)\\)");
    private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.+)$");

    private static final Pattern SECTION = Pattern.compile("DESIGN, \"([^\"]+)\"");
    private static final Pattern DECISION = Pattern.compile("\\bdecisions?[ /](\\d{4})");

    /** A line break inside of a comment. */
    private static final Pattern BREAK = Pattern.compile("\\s*\\n\\s*(?:\\*|//|#)?\\s*");

    private static final Path ROOT = Path.of(System.getProperty("keelfs.root")).toAbsolutePath();
    private static final Map<String, String> FILES = new TreeMap<>();

    private final List<String> complaints = new ArrayList<>();

    @BeforeAll
    static void readAllFiles() throws IOException {
        for (String source : SOURCES) {
            try (var files = Files.walk(ROOT.resolve(source))) {
                for (Path file : files.filter(Files::isRegularFile).toList()) {
                    String text = Files.readString(file, StandardCharsets.ISO_8859_1);
                    FILES.put(ROOT.relativize(file).toString(), text);
                }
            }
        }
    }

    @Test
    void theDesignNamesTypesThatExist() {
        eachMatch(TYPE, DocumentTest::isDesign, (_, type) -> typeExists(type));
    }

    private static boolean isDesign(String file) {
        return file.equals(OVERVIEW) || file.startsWith("docs/design/");
    }

    private static List<String> linesOfTheDesign() throws IOException {
        List<String> lines = new ArrayList<>();
        for (String file : FILES.keySet()) {
            if (isDesign(file)) {
                lines.addAll(Files.readAllLines(ROOT.resolve(file)));
            }
        }
        return lines;
    }

    private static List<String> titlesOfTheDesign() throws IOException {
        return HEADING.matcher(String.join("\n", linesOfTheDesign()))
                .results()
                .map(heading -> heading.group(1))
                .toList();
    }

    /** The code cites a section by its title alone, and a reader looks for it in the overview. */
    @Test
    void eachCitedSectionExistsOnceAndIsInTheOverview() throws IOException {
        String overview = FILES.getOrDefault(OVERVIEW, "");
        List<String> titles = titlesOfTheDesign();
        eachMatch(
                SECTION,
                _ -> true,
                (_, title) ->
                        Collections.frequency(titles, title) == 1
                                && (overview.contains("# " + title + "\n")
                                        || overview.contains("[" + title + "](design/")));
    }

    @Test
    void theOverviewLinksEveryPageOfTheDesign() {
        assertListed(OVERVIEW, "docs/design/");
    }

    @Test
    void linksLeadSomewhere() {
        eachMatch(LINK, name -> name.endsWith(".md"), DocumentTest::resolves);
    }

    private static boolean resolves(String from, String link) {
        String[] parts = link.split("#", 2);
        Path source = ROOT.resolve(from);
        Path target = parts[0].isEmpty() ? source : source.resolveSibling(parts[0]).normalize();
        if (parts.length == 1) {
            return Files.exists(target);
        }
        return HEADING.matcher(FILES.getOrDefault(ROOT.relativize(target).toString(), ""))
                .results()
                .anyMatch(heading -> anchor(heading.group(1)).equals(parts[1]));
    }

    /** The anchor that GitHub gives to a heading. */
    private static String anchor(String heading) {
        return heading.toLowerCase(Locale.ROOT).replaceAll("[^\\w -]", "").replace(' ', '-');
    }

    @Test
    void theIndexListsEveryTaskAndReferencePage() {
        assertListed("docs/README.md", "docs/operations/");
        assertListed("docs/README.md", "docs/reference/");
    }

    private static void assertListed(String page, String directory) {
        String index = FILES.getOrDefault(page, "");
        assertEquals(
                List.of(),
                FILES.keySet().stream()
                        .filter(name -> name.startsWith(directory))
                        .filter(name -> !index.contains("](" + name.replace("docs/", "") + ")"))
                        .toList());
    }

    @Test
    void theGuideForContributorsNamesTypesThatExist() {
        eachMatch(QUOTED_TYPE, "docs/CONTRIBUTING.md"::equals, (_, type) -> typeExists(type));
    }

    private static boolean typeExists(String type) {
        return FILES.keySet().stream().anyMatch(f -> f.endsWith("/" + type + ".java"));
    }

    @Test
    void theSecurityPageNamesTestsThatExist() {
        eachMatch(
                Pattern.compile("`(\\w+Test\\.\\w+)`"),
                "docs/SECURITY.md"::equals,
                (_, test) -> testExists(test.split("\\.", 2)));
    }

    private static boolean testExists(String[] classAndMethod) {
        return FILES.entrySet().stream()
                .anyMatch(
                        file ->
                                file.getKey().endsWith("/" + classAndMethod[0] + ".java")
                                        && file.getValue()
                                                .contains("void " + classAndMethod[1] + "("));
    }

    @Test
    void decisionsThatAreCitedExist() {
        eachMatch(
                DECISION,
                _ -> true,
                (_, number) ->
                        FILES.keySet().stream()
                                .anyMatch(f -> f.startsWith("docs/decisions/" + number)));
    }

    @Test
    void linesOfTheDesignFitAScreen() throws IOException {
        for (String line : linesOfTheDesign()) {
            if (line.length() > LINE_MAX) {
                complaints.add(line);
            }
        }
        assertEquals("", String.join("\n", complaints));
    }

    private interface Check {
        boolean holds(String file, String found);
    }

    private void eachMatch(Pattern pattern, Predicate<String> where, Check check) {
        FILES.forEach(
                (name, text) -> {
                    if (where.test(name)) {
                        pattern.matcher(BREAK.matcher(text).replaceAll(" "))
                                .results()
                                .map(DocumentTest::found)
                                .filter(found -> !check.holds(name, found))
                                .forEach(found -> complaints.add(name + ": " + found));
                    }
                });
        assertEquals("", String.join("\n", complaints));
    }

    /** The group of the pattern, or all of the match. */
    private static String found(MatchResult match) {
        return match.groupCount() == 0 ? match.group() : match.group(1);
    }
}
