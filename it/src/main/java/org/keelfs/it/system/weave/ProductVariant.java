package org.keelfs.it.system.weave;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.keelfs.base.FileTrees;

/**
 * The product with one deliberate defect, which shows that the simulator can find such defects. A
 * variant is a patch in {@code it/variants}:
 *
 * <pre>
 * A sentence that describes the defect.
 * Settings: level=1 servers=3
 * Scene: FailoverScenesTest#aMethod
 *
 * &#64;&#64; SimpleClassName
 *  context
 * -old text
 * +new text
 * </pre>
 *
 * <p>The lines with the settings and the scene are optional. The context and the old text must
 * occur exactly once in the class. Unlike with patch(1), white space and the class's package are
 * ignored, so that a variant survives reformatting and moves.
 *
 * @param root of the checkout
 */
public record ProductVariant(Path root, String name) {
    private static final String SUFFIX = ".patch";

    private static final List<String> MODULES =
            List.of("common", "storage-node", "metadata-server", "fuse-client");

    /** All variants of a checkout, sorted by name. */
    public static List<ProductVariant> all(Path root) throws IOException {
        try (Stream<Path> files = Files.list(root.resolve("it/variants"))) {
            return files.map(file -> String.valueOf(file.getFileName()))
                    .sorted()
                    .map(name -> new ProductVariant(root, name.replace(SUFFIX, "")))
                    .toList();
        }
    }

    Path file() {
        Path file = root.resolve("it/variants").resolve(name + SUFFIX);
        if (!Files.exists(file)) {
            throw new WeavingException("there is no variant '" + name + "' in it/variants");
        }
        return file;
    }

    /** The settings, as NAME=VALUE, under which the defect shows soonest. */
    public List<String> settings() throws IOException {
        return header("Settings: ").flatMap(line -> Stream.of(line.split(" "))).toList();
    }

    /** The scene that shows the defect, if random faults would take too long to find it. */
    public Optional<String> scene() throws IOException {
        return header("Scene: ").findFirst();
    }

    private Stream<String> header(String key) throws IOException {
        return Files.readAllLines(file()).stream()
                .filter(line -> line.startsWith(key))
                .map(line -> line.substring(key.length()));
    }

    @Override
    public String toString() {
        return name;
    }

    /**
     * Returns the text of the changed source files, by their paths.
     *
     * @throws WeavingException if the patch no longer fits the product
     */
    public Map<Path, String> apply() throws IOException {
        var changed = new TreeMap<Path, String>();
        List<String> hunks = List.of(Files.readString(file()).split("(?m)^@@ "));
        for (String hunk : hunks.subList(1, hunks.size())) {
            List<String> lines = hunk.lines().toList();
            Path source = sourceOf(lines.getFirst().strip());
            String text =
                    changed.containsKey(source) ? changed.get(source) : Files.readString(source);
            Matcher old = ignoringWhiteSpace(side(lines, '-')).matcher(text);
            if (old.results().count() != 1) {
                throw new WeavingException(
                        "the variant %s does not fit %s any more: update its patch"
                                .formatted(name, source.getFileName()));
            }
            changed.put(source, old.replaceFirst(Matcher.quoteReplacement(side(lines, '+'))));
        }
        return changed;
    }

    private static String side(List<String> hunk, char sign) {
        return hunk.stream()
                .skip(1)
                .filter(line -> line.startsWith(" ") || line.indexOf(sign) == 0)
                .map(line -> line.substring(1))
                .collect(Collectors.joining("\n"));
    }

    private static Pattern ignoringWhiteSpace(String text) {
        return Pattern.compile(
                text.replaceAll("\\s", "")
                        .chars()
                        .mapToObj(character -> Pattern.quote(Character.toString(character)))
                        .collect(Collectors.joining("\\s*")));
    }

    private Path sourceOf(String className) throws IOException {
        for (String module : MODULES) {
            for (Path file : FileTrees.list(root.resolve(module).resolve("src/main/java"))) {
                if (file.endsWith(className + ".java")) {
                    return file;
                }
            }
        }
        throw new WeavingException(
                "the variant %s patches %s, which does not exist".formatted(name, className));
    }

    /** Compiles the changed sources, and returns the class files by their paths. */
    Map<String, byte[]> compile() throws IOException {
        Path directory = Files.createTempDirectory("keelfs-variant");
        try {
            var arguments = new ArrayList<>(List.of("-g", "-parameters", "-proc:none", "-nowarn"));
            arguments.addAll(List.of("-d", directory.toString()));
            for (var source : apply().entrySet()) {
                Path copy = directory.resolve(String.valueOf(source.getKey().getFileName()));
                arguments.add(Files.writeString(copy, source.getValue()).toString());
            }
            var errors = new ByteArrayOutputStream();
            var compiler = ToolProvider.getSystemJavaCompiler();
            if (compiler.run(null, null, errors, arguments.toArray(String[]::new)) != 0) {
                String first = errors.toString(UTF_8).lines().findFirst().orElse("");
                throw new WeavingException("the variant " + name + " does not compile: " + first);
            }
            var classes = new TreeMap<String, byte[]>();
            for (Path file : FileTrees.list(directory)) {
                if (file.toString().endsWith(".class")) {
                    classes.put(directory.relativize(file).toString(), Files.readAllBytes(file));
                }
            }
            return classes;
        } finally {
            FileTrees.delete(directory);
        }
    }
}
