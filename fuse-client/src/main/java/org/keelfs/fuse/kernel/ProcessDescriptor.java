package org.keelfs.fuse.kernel;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.activity.Processes;
import org.keelfs.client.api.DirectoryDescriptor;
import org.keelfs.client.api.FileLock;
import org.keelfs.model.InodeId;

/**
 * A descriptor of another process, as proc_pid_fdinfo(5) shows it. Reading that sends no request to
 * any file system.
 *
 * @param device "major:minor" of this mount
 */
record ProcessDescriptor(int process, String number, String device, InodeId inode)
        implements DirectoryDescriptor {
    /** So many descriptors take about a millisecond to read. */
    private static final int QUICK_MAX = 64;

    private static final Pattern FLOCK =
            Pattern.compile("FLOCK +ADVISORY +(READ|WRITE) +\\d+ (\\w+):(\\w+):(\\d+) ");

    /**
     * Finds the descriptors of an inode in the process of a thread. The result may include those of
     * the same inode number in other file systems. Before Linux 5.14 it has only locked ones.
     *
     * @param beforeWait called before a long search, and may throw
     */
    static List<ProcessDescriptor> find(
            int thread, String device, InodeId inode, Runnable beforeWait) {
        int process = Processes.ofThread(thread);
        String[] numbers =
                Objects.requireNonNullElse(
                        new File("/proc/" + process + "/fdinfo").list(), new String[0]);
        if (numbers.length > QUICK_MAX) {
            beforeWait.run();
        }
        return Stream.of(numbers)
                .map(number -> new ProcessDescriptor(process, number, device, inode))
                .filter(descriptor -> descriptor.flock() != null)
                .toList();
    }

    /** A name for the open file. */
    String path() {
        return "/proc/" + process + "/fd/" + number;
    }

    private String info() throws IOException {
        Path file = Path.of("/proc/" + process + "/fdinfo/" + number);
        return Files.readString(file, StandardCharsets.ISO_8859_1);
    }

    @Override
    public boolean isForeign() {
        try {
            String info = info();
            return ListedMount.of(Integer.toString(process)).stream()
                    .filter(mount -> info.contains("\nmnt_id:\t" + mount.id() + "\n"))
                    .anyMatch(mount -> !mount.mounted().device().equals(device));
        } catch (IOException _) {
            return true;
        }
    }

    @Override
    public FileLock.@Nullable Type flock() {
        String info;
        try {
            info = info();
        } catch (IOException _) {
            return null;
        }
        String ino = Long.toUnsignedString(inode.value());
        Matcher lock = FLOCK.matcher(info);
        if (lock.find() && lock.group(4).equals(ino) && device.equals(deviceOf(lock))) {
            return lock.group(1).equals("READ") ? FileLock.Type.SHARED : FileLock.Type.EXCLUSIVE;
        }
        return info.contains("\nino:\t" + ino + "\n") ? FileLock.Type.UNLOCK : null;
    }

    private static String deviceOf(Matcher lock) {
        return Integer.parseInt(lock.group(2), 16) + ":" + Integer.parseInt(lock.group(3), 16);
    }
}
