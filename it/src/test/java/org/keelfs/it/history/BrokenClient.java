package org.keelfs.it.history;

import java.io.File;
import java.io.IOException;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import javax.tools.JavaFileObject;
import javax.tools.SimpleJavaFileObject;
import javax.tools.ToolProvider;

/**
 * A mount that is broken on purpose: one class of the client, compiled from its source with one
 * place changed, in front of the others on the class path. Nothing in the product knows of it.
 *
 * @param name for messages
 * @param source of the class, from the root of the project
 * @param original text of the place, once in the source
 * @param broken text in its stead
 * @param flags of the programs that are to find it (historian.c)
 */
record BrokenClient(String name, String source, String original, String broken, String flags) {
    /** Mapped: of a file that mounts contend for the kernel keeps only mapped pages. */
    private static final String MAPPED = "m";

    private static final String LOCKS_ALONE = "L";
    private static final String APPENDS_ALONE = "a";

    private static final String KERNEL_INVALIDATION =
            "fuse-client/src/main/java/org/keelfs/client/lease/KernelInvalidation.java";
    private static final String CACHED_FILES =
            "fuse-client/src/main/java/org/keelfs/client/data/CachedFiles.java";
    private static final String RECALLS =
            "fuse-client/src/main/java/org/keelfs/client/vfs/Recalls.java";
    private static final String FILE_OPERATIONS =
            "fuse-client/src/main/java/org/keelfs/client/vfs/FileOperations.java";
    private static final String LOCKED_INODES =
            "fuse-client/src/main/java/org/keelfs/client/lock/LockedInodes.java";

    /** Pages stay in the kernel after the lease has gone. */
    static final BrokenClient NO_INVALIDATION =
            new BrokenClient(
                    "a recall that leaves the kernel's pages",
                    KERNEL_INVALIDATION,
                    "            drop(entry, () -> kernel.invalidateData(inode, 0, 0));\n",
                    "",
                    MAPPED);

    /** Sectors stay in the mount after the lease has gone. */
    static final BrokenClient KEEPS_SECTORS =
            new BrokenClient(
                    "a recall that leaves the mount's sectors",
                    CACHED_FILES,
                    "\n                        && settled.version() == version;",
                    ";",
                    MAPPED);

    /** What was written stays here when the lease goes. */
    static final BrokenClient NO_FLUSH =
            new BrokenClient(
                    "a recall that forgets what was written",
                    RECALLS,
                    "data.flush(inode);",
                    "boolean _ = data.abandon(inode);",
                    MAPPED);

    /** Others get what programs of this mount hold. */
    static final BrokenClient NO_LOCKS_HANDED_OVER =
            new BrokenClient(
                    "a hand-over that forgets the locks",
                    LOCKED_INODES,
                    "new LockOp.HandOver(s.own.held())",
                    "new LockOp.HandOver(List.of())",
                    LOCKS_ALONE);

    /** The kernel's size may be old. The checker excuses that for reads, and never for writes. */
    static final BrokenClient APPENDS_AT_KERNEL_SIZE =
            new BrokenClient(
                    "an append that goes where the kernel says",
                    FILE_OPERATIONS,
                    "write.append() ? state.owned().size() : write.offset();",
                    "write.offset();",
                    APPENDS_ALONE);

    static List<BrokenClient> all() {
        return List.of(
                NO_INVALIDATION,
                KEEPS_SECTORS,
                NO_FLUSH,
                NO_LOCKS_HANDED_OVER,
                APPENDS_AT_KERNEL_SIZE);
    }

    @Override
    public String toString() {
        return name;
    }

    /** The class path of a process that runs the mutant. */
    String classPath(Path root, Path directory) {
        String classPath =
                System.getProperty(
                        "surefire.test.class.path", System.getProperty("java.class.path", ""));
        try {
            Files.createDirectories(directory);
            compile(brokenSource(root), classPath, directory);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return directory + File.pathSeparator + classPath;
    }

    /** Returns the source of the class with the defect in it. */
    String brokenSource(Path root) throws IOException {
        String text = Files.readString(root.resolve(source));
        int at = text.indexOf(original);
        if (at < 0 || text.indexOf(original, at + 1) >= 0) {
            throw new AssertionError(name + ": not once in " + source + ": " + original);
        }
        return text.replace(original, broken);
    }

    private void compile(String text, String classPath, Path directory) {
        var unit =
                new SimpleJavaFileObject(
                        URI.create("string:///" + Path.of(source).getFileName()),
                        JavaFileObject.Kind.SOURCE) {
                    @Override
                    public CharSequence getCharContent(boolean ignoreEncodingErrors) {
                        return text;
                    }
                };
        var said = new StringWriter();
        boolean well =
                ToolProvider.getSystemJavaCompiler()
                        .getTask(
                                said,
                                null,
                                null,
                                List.of("-d", directory.toString(), "-cp", classPath, "-proc:none"),
                                null,
                                List.of(unit))
                        .call();
        if (!well) {
            throw new AssertionError(name + " does not compile:\n" + said);
        }
    }
}
