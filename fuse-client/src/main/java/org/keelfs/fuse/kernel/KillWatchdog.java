package org.keelfs.fuse.kernel;

import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A child process that aborts the FUSE connection when this process is killed and cannot exit.
 *
 * <p>A notification can block in the kernel waiting for a request to this mount, and SIGKILL does
 * not interrupt that wait. The blocked thread keeps /dev/fuse open, so the request never fails.
 * Applications would hang forever, and systemd would not see the process exit. Only another process
 * can break this deadlock (Linux, Documentation/filesystems/fuse.rst, "Aborting a filesystem
 * connection").
 *
 * <p>The child also holds the descriptors of /dev/fuse, so calls begin to fail only when it exits.
 * Before that it kills the server of {@code keelfs nfs}, if that uses the mount, because the server
 * would otherwise pass the errors on to clients that could wait for its restart.
 */
final class KillWatchdog {
    private static final Logger LOG = LoggerFactory.getLogger(KillWatchdog.class);

    /**
     * The child's shell script. The socket is closed when the last thread of the parent has exited;
     * until then a killed parent is in state Z. The abort file is opened first, because later
     * mounts reuse its path.
     */
    private static final String SCRIPT =
            """
            trap '' TERM INT HUP
            cd /; exec <&"$SOCKET" &>/dev/null
            for fd in /proc/$$/fd/*; do
                fd=${fd##*/}
                [[ " 0 1 2 ${*:3} " == *" $fd "* ]] || exec {fd}<&-
            done
            exec {abort}>"$1" || exit
            until read -r -t 1 || [ $? -le 128 ]; do
                read -r _ _ state _ </proc/$PPID/stat
                [ "$state" != Z ] || break
            done
            if read -r nfs </run/keelfs-nfs.pid && [ "$(</proc/$nfs/comm)" = ganesha.nfsd ]; then
                find /proc/$nfs/fd -printf '%l\\n' | grep -qxF -- "$2" && kill -9 $nfs
            fi
            echo 1 >&$abort
            """;

    /**
     * @param socket the end that this process keeps
     */
    private record Child(int pid, int socket) {}

    private final AtomicReference<@Nullable Child> child = new AtomicReference<>();

    /** Starts the child. A mount works without it, so a failure is only logged. */
    void start(Path mountPoint, List<Device> devices) {
        MountPoint.Mounted mounted = MountPoint.mountedOn(mountPoint);
        if (mounted == null) {
            return;
        }
        Path abort = Mounting.abortFile(mounted);
        if (!Files.isWritable(abort)) {
            LOG.info("kill -9 may leave this mount hanging: cannot write {}", abort);
            return;
        }
        ByteBuffer pair = Device.struct(2 * Integer.BYTES);
        if (Libc.CALLS.socketpair(Libc.AF_UNIX, Libc.SOCK_STREAM, 0, Libc.address(pair)) != 0) {
            LOG.warn("kill -9 may leave this mount hanging: socketpair: {}", Libc.error());
            return;
        }
        int ours = pair.getInt(0);
        int theirs = pair.getInt(Integer.BYTES);
        // In a session of its own, the child outlives a kill of the process group.
        var words =
                new ArrayList<>(
                        List.of(
                                "setsid",
                                "bash",
                                "-c",
                                SCRIPT,
                                "keelfs-watchdog",
                                abort.toString(),
                                mountPoint.toString()));
        devices.forEach(device -> words.add(Integer.toString(device.fd())));
        try {
            setDescriptorFlags(devices, 0);
            child.set(new Child(Fusermount.spawn("/usr/bin/env", words, "SOCKET=" + theirs), ours));
        } catch (MountException e) {
            LOG.warn("kill -9 may leave this mount hanging: {}", e.getMessage());
            int _ = Libc.CALLS.close(ours);
        } finally {
            setDescriptorFlags(devices, Libc.FD_CLOEXEC);
            int _ = Libc.CALLS.close(theirs);
        }
    }

    private static void setDescriptorFlags(List<Device> devices, int flags) {
        for (Device device : devices) {
            int _ = Libc.CALLS.fcntl(device.fd(), Libc.F_SETFD, flags);
        }
    }

    /** Kills the child if it is running. */
    void stop() {
        if (child.getAndSet(null) instanceof Child(int pid, int socket)) {
            ProcessHandle.of(pid).ifPresent(ProcessHandle::destroyForcibly);
            int _ = Libc.CALLS.waitpid(pid, 0, 0);
            int _ = Libc.CALLS.close(socket);
        }
    }
}
