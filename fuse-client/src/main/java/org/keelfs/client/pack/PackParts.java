package org.keelfs.client.pack;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.client.disk.DiskCache;
import org.keelfs.client.quorum.FragmentIo;
import org.keelfs.crypto.SectorCipher;
import org.keelfs.crypto.VolumeKeys;

/**
 * Objects that the classes of this package share.
 *
 * @param workers starts a virtual thread for each task
 * @param disk null if reads bypass the disk cache
 */
record PackParts(
        FragmentIo io,
        VolumeKeys keys,
        SectorCipher cipher,
        Executor workers,
        @Nullable DiskCache disk) {
    /**
     * Waits for a future that is certain to complete, and returns its result. Fails with EINTR if
     * interrupted.
     */
    static <T> T await(CompletableFuture<T> future) {
        try {
            return future.get();
        } catch (InterruptedException e) {
            throw interrupted();
        } catch (ExecutionException e) {
            throw Futures.cause(e) instanceof FsException failure
                    ? failure
                    : new FsException(Errno.EIO, String.valueOf(Futures.cause(e)), e);
        }
    }

    static FsException interrupted() {
        Thread.currentThread().interrupt();
        return new FsException(Errno.EINTR, "interrupted while waiting for a pack");
    }
}
