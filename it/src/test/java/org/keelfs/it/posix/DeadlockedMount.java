package org.keelfs.it.posix;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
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
        // The test kills this process during the read, and the supervisor must be told before that.
        var told = new CompletableFuture<Boolean>();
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
                        boolean _ = told.join() && mount.cache().invalidateData(inode, 0, 0);
                        return 0;
                    }
                });
        String messages = System.getenv("KEELFS_SUPERVISOR").split(" ", -1)[2];
        String text = "abort " + mount.abortFile() + "\0mounted " + args[0] + "\0";
        Files.writeString(Path.of("/proc/self/fd", messages), text);
        told.complete(true);
        boolean _ = mount.awaitEnd(Duration.ofMinutes(5));
    }
}
