package org.keelfs.client.mount;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.keelfs.client.activity.Processes;
import org.keelfs.client.api.Call;

/**
 * Identifies the local host and process, for example to tell which mounts share a process ID space
 * with this one.
 */
final class Host {
    private static final Path BOOT = Path.of("/proc/sys/kernel/random/boot_id");
    private static final Path PID_NAMESPACE = Path.of("/proc/self/ns/pid");

    private Host() {}

    /** Name of this host. */
    static String name() {
        try {
            return Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
        } catch (IOException e) {
            return "localhost";
        }
    }

    /**
     * Returns a number that is equal for all mounts in one PID namespace of one host, until the
     * host reboots.
     */
    static int number() {
        try {
            String boot = Files.readString(BOOT).strip();
            return (boot + Files.readSymbolicLink(PID_NAMESPACE)).hashCode();
        } catch (IOException e) {
            // Without /proc the number must differ from those of other mounts.
            return (int) ProcessHandle.current().pid() | Integer.MIN_VALUE;
        }
    }

    /** Whether the caller is root or the user of this process, and is in no other container. */
    static boolean isOwner(Call call) {
        // The call has the identity that the session gives its caller, not the local one.
        int thread = call.pid();
        return (Processes.belongsTo(thread, 0) || Processes.belongsTo(thread, ownId("unix:uid")))
                && Processes.sharesPidNamespace(thread);
    }

    /** The uid or gid of this process: that of its directory in proc(5). */
    static int ownId(String attribute) {
        try {
            return (Integer)
                    Objects.requireNonNull(Files.getAttribute(Path.of("/proc/self"), attribute));
        } catch (IOException e) {
            throw new UncheckedIOException("cannot tell who runs this", e);
        }
    }
}
