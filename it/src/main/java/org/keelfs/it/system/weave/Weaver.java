package org.keelfs.it.system.weave;

import java.io.BufferedOutputStream;
import java.io.File;
import java.io.IOException;
import java.lang.classfile.ClassModel;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.stream.Stream;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.keelfs.base.FileTrees;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.it.system.jdk.JdkHooks;
import org.keelfs.metadata.RunningServer;
import org.keelfs.node.RunningNode;
import org.keelfs.rpc.RpcTransport;

/**
 * Writes the instrumented (woven) classes into jars, and caches them until the JDK, the product or
 * the simulator changes. Several JVMs may use the same directory at once.
 *
 * <p>The methods throw {@link WeavingException} if a member that has to be woven does not exist.
 */
public final class Weaver {
    /**
     * Jars older than this are deleted when new ones are written. A running search has its jars
     * open.
     */
    private static final Duration KEPT = Duration.ofHours(1);

    private final Path directory;

    /** The jars or class directories of the product's modules. */
    private final List<Path> product =
            Stream.of(RpcTransport.class, RunningNode.class, RunningServer.class, ClientStack.class)
                    .map(Weaver::locationOf)
                    .toList();

    /**
     * @param directory for the jars; it is created if it is missing
     */
    public Weaver(Path directory) {
        this.directory = directory;
    }

    /** The entries of this JVM's class path. */
    public static List<Path> classPath() {
        return Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
                .map(entry -> Path.of(entry).toAbsolutePath())
                .toList();
    }

    /** Returns the jar with which {@code --patch-module} patches java.base. */
    public Path jdk() throws IOException {
        Path base = FileSystems.getFileSystem(URI.create("jrt:/")).getPath("/modules/java.base");
        return cached("jdk", List.of(), () -> weaveJdk(base));
    }

    /** Returns the jar of the product and its libraries, which must precede the class path. */
    public Path product() throws IOException {
        List<Path> sources = new ArrayList<>(product);
        classPath().stream()
                .filter(jar -> Redirections.LIBRARIES.matcher("" + jar.getFileName()).matches())
                .sorted()
                .forEach(sources::add);
        return cached(
                "product",
                sources,
                () -> {
                    Map<String, ClassModel> classes = read(sources, Weaver::isWritten);
                    var weaver = new ClassWeaver(classes.values());
                    Map<String, byte[]> woven = weave(weaver, classes, false);
                    for (String missing : missing(weaver, member -> !isInJdk(member))) {
                        throw new WeavingException(
                                missing + " does not exist any more: update Redirections.java");
                    }
                    return woven;
                });
    }

    /** Returns the jar of the classes that a variant changes, which must precede the product's. */
    public Path variant(ProductVariant variant) throws IOException {
        List<Path> sources = new ArrayList<>(product);
        sources.add(variant.file());
        return cached(
                variant.name(),
                sources,
                () -> {
                    Map<String, ClassModel> all = read(product, Weaver::isWritten);
                    var changed = new TreeMap<String, ClassModel>();
                    variant.compile()
                            .forEach((name, bytes) -> changed.put(name, ClassWeaver.parse(bytes)));
                    all.putAll(changed);
                    return weave(new ClassWeaver(all.values()), changed, true);
                });
    }

    /**
     * Returns the class files that patch java.base, by their paths.
     *
     * @param base the directory of that module's classes
     */
    static Map<String, byte[]> weaveJdk(Path base) throws IOException {
        var weaver = new ClassWeaver(List.of());
        Map<String, byte[]> woven;
        try {
            var classes = read(List.of(base), Redirections.JDK_CLASSES.asMatchPredicate());
            woven = weave(weaver, classes, false);
        } catch (RuntimeException e) {
            throw WeavingException.ofUnsupportedJdk(e.toString().lines().findFirst().orElseThrow());
        }
        for (String missing : missing(weaver, Weaver::isInJdk)) {
            throw WeavingException.ofUnsupportedJdk("it has no " + missing);
        }
        for (Class<?> hooks : List.of(JdkHooks.class, JdkHooks.Engine.class)) {
            String file = hooks.getName().replace('.', '/') + ".class";
            try (var in = ClassLoader.getSystemResourceAsStream(file)) {
                woven.put(file, in.readAllBytes());
            }
        }
        return woven;
    }

    private static boolean isInJdk(String member) {
        return member.startsWith("java/") || member.startsWith("sun/");
    }

    /**
     * Whether the file is a class that is not generated. Generated messages neither synchronize nor
     * use a clock, and weaving them is slow.
     */
    private static boolean isWritten(String file) {
        return file.endsWith(".class") && !file.matches(".*/proto/.*|META-INF.*|module-info.*");
    }

    private static List<String> missing(ClassWeaver weaver, Predicate<String> among) {
        Set<String> left = Redirections.required();
        left.removeAll(weaver.found());
        return left.stream().filter(among).toList();
    }

    private static Map<String, byte[]> weave(
            ClassWeaver weaver, Map<String, ClassModel> classes, boolean withUnchanged) {
        var woven = new TreeMap<String, byte[]>();
        classes.forEach(
                (file, type) -> {
                    if (weaver.weave(type) instanceof byte[] bytes) {
                        woven.put(file, bytes);
                    } else if (withUnchanged) {
                        woven.put(file, ClassWeaver.bytesOf(type));
                    }
                });
        return woven;
    }

    private static Map<String, ClassModel> read(List<Path> sources, Predicate<String> wanted)
            throws IOException {
        var classes = new TreeMap<String, ClassModel>();
        for (Path source : sources) {
            try (FileSystem jar =
                    Files.isDirectory(source) ? null : FileSystems.newFileSystem(source)) {
                Path root = jar == null ? source : jar.getPath("/");
                for (Path file : FileTrees.list(root)) {
                    String name = root.relativize(file).toString();
                    if (wanted.test(name)) {
                        classes.put(name, ClassWeaver.parse(Files.readAllBytes(file)));
                    }
                }
            }
        }
        return classes;
    }

    private interface ClassFiles {
        Map<String, byte[]> weave() throws IOException;
    }

    private Path cached(String name, List<Path> sources, ClassFiles classes) throws IOException {
        Path jar = directory.resolve(name + "-" + fingerprint(sources) + ".jar");
        if (Files.exists(jar)) {
            return jar;
        }
        Map<String, byte[]> files = classes.weave();
        deleteOldJars(name);
        Path partial = Files.createTempFile(directory, name + "-", ".part");
        try (var out =
                new ZipOutputStream(new BufferedOutputStream(Files.newOutputStream(partial)))) {
            out.setLevel(Deflater.NO_COMPRESSION);
            for (var file : files.entrySet()) {
                out.putNextEntry(new ZipEntry(file.getKey()));
                out.write(file.getValue());
            }
        }
        return Files.move(partial, jar, StandardCopyOption.ATOMIC_MOVE);
    }

    private void deleteOldJars(String name) throws IOException {
        Instant limit = Instant.now().minus(KEPT);
        try (var jars = Files.newDirectoryStream(Files.createDirectories(directory), name + "-*")) {
            for (Path jar : jars) {
                if (Files.getLastModifiedTime(jar).toInstant().isBefore(limit)) {
                    Files.deleteIfExists(jar);
                }
            }
        }
    }

    /** Changes when the JDK, one of the sources or the weaver's own classes change. */
    private static UUID fingerprint(List<Path> sources) throws IOException {
        var text = new StringBuilder(Runtime.version() + System.getProperty("java.home"));
        for (Class<?> own : List.of(ClassWeaver.class, Redirections.class, JdkHooks.class)) {
            try (var in = own.getResourceAsStream(own.getSimpleName() + ".class")) {
                text.append(UUID.nameUUIDFromBytes(in.readAllBytes()));
            }
        }
        for (Path source : sources) {
            for (Path file : FileTrees.list(source)) {
                text.append(file).append(Files.getLastModifiedTime(file));
            }
        }
        return UUID.nameUUIDFromBytes(text.toString().getBytes(StandardCharsets.UTF_8));
    }

    private static Path locationOf(Class<?> type) {
        try {
            return Path.of(type.getProtectionDomain().getCodeSource().getLocation().toURI());
        } catch (URISyntaxException e) {
            throw new IllegalStateException(e);
        }
    }
}
