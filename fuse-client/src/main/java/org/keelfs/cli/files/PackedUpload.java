package org.keelfs.cli.files;

import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import org.keelfs.cli.pack.PackWorkers;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.pack.PackImage;
import org.keelfs.client.pack.PackOptions;
import org.keelfs.client.pack.PackStep;
import org.keelfs.client.pack.Packer;
import org.keelfs.model.InodeId;

/**
 * Writes a new file directly as erasure-coded chunks (packs), several at a time, so that no replica
 * is ever written.
 */
record PackedUpload(VolumeSession session, Packer packer, PackOptions options) {
    /**
     * @param onCopied receives the number of bytes copied so far
     */
    void copy(ReadableByteChannel from, InodeId inode, long handle, LongConsumer onCopied)
            throws IOException {
        int chunkBytes = packer.chunkBytes();
        try (var workers = new PackWorkers(packer)) {
            var packed = new AtomicLong();
            var read = new AtomicLong();
            // The progress bar shows the bytes stored, because reading runs several chunks ahead.
            packer.observe(
                    step -> {
                        if (step == PackStep.DONE) {
                            synchronized (packed) {
                                onCopied.accept(Math.min(read.get(), packed.addAndGet(chunkBytes)));
                            }
                        }
                    });
            long size = 0;
            for (int length = chunkBytes; length == chunkBytes; ) {
                PackImage image = workers.take();
                length = image.readFrom(from);
                if (length > 0) {
                    long index = size / chunkBytes;
                    size += length;
                    read.set(size);
                    extend(inode, handle, size);
                    workers.start(
                            image,
                            () -> {
                                var _ = packer.insert(session.call(), inode, index, options, image);
                            });
                }
            }
            workers.finish();
            onCopied.accept(size);
        }
    }

    /**
     * Extends the file first, because the server accepts a pack only within the file size that it
     * knows. An exceeded quota fails here.
     */
    private void extend(InodeId inode, long handle, long size) {
        var change = AttributeChange.ofSize(size, handle);
        var _ = session.fileSystem().setAttributes(session.call(), inode, change);
        session.fileSystem().fsync(session.call(), inode, handle, false);
    }
}
