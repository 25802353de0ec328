package org.keelfs.it.posix;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.fuse.kernel.KernelMount;
import org.keelfs.fuse.kernel.MountOptions;
import org.keelfs.it.bench.MemoryFileSystem;
import org.keelfs.model.InodeId;

/**
 * A mount whose first read never ends, while a notification waits for the page of that read. It
 * runs under the supervisor, and cannot be restarted.
 */
final class DeadlockedMount {
    private DeadlockedMount() {}

    public static void main(String[] args) throws IOException {
        var mount = KernelMount.prepare(Path.of(args[0]), MountOptions.of("memory", false));
        mount.start(
                new ForwardingFileSystem(new MemoryFileSystem(false, 1 << 20, 0)) {
                    @Override
                    public int read(
                            Call call,
                            InodeId inode,
                            long handle,
                            long offset,
                            ByteBuffer target,
                            boolean intoPageCache) {
                        boolean _ = mount.cache().invalidateData(inode, 0, 0);
                        return 0;
                    }
                });
        String messages = System.getenv("KEELFS_SUPERVISOR").split(" ", -1)[2];
        Path abort = mount.abortFile();
        Files.writeString(Path.of("/proc/self/fd", messages), "abort " + abort + "\0");
        boolean _ = mount.awaitEnd(Duration.ofMinutes(5));
    }
}
