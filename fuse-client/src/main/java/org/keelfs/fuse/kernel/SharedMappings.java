package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.keelfs.model.InodeId;

/** Finds the shared, writable mappings of a process (proc_pid_maps(5)). Stateless. */
final class SharedMappings {
    private static final int PERMISSIONS_FIELD = 1;
    private static final int DEVICE_FIELD = 3;
    private static final int INODE_FIELD = 4;

    private SharedMappings() {}

    /**
     * Whether a thread's process has such a mapping of this file. False if this process may not
     * inspect it. May wait for a page fault of that process.
     */
    static boolean exists(int thread, MountPoint.Mounted mounted, InodeId inode) {
        String[] numbers = mounted.device().split(":", 2);
        String device =
                "%02x:%02x".formatted(Integer.parseInt(numbers[0]), Integer.parseInt(numbers[1]));
        String number = Long.toUnsignedString(inode.value());
        Path maps = Path.of("/proc/" + thread + "/maps");
        try (Stream<String> lines = Files.lines(maps, StandardCharsets.ISO_8859_1)) {
            return lines.map(line -> line.split(" ", INODE_FIELD + 2))
                    .anyMatch(
                            fields ->
                                    fields[PERMISSIONS_FIELD].matches(".w.s")
                                            && fields[DEVICE_FIELD].equals(device)
                                            && fields[INODE_FIELD].equals(number));
        } catch (IOException | UncheckedIOException _) {
            return false;
        }
    }
}
