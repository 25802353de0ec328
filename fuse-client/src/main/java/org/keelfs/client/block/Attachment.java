package org.keelfs.client.block;

import org.keelfs.client.api.BlockDevice;

/** A block device that this host uses. */
public interface Attachment extends AutoCloseable {
    BlockDevice device();

    /**
     * Keeps the device attached. One thread calls this every few seconds.
     *
     * @throws org.keelfs.base.FsException if the device is permanently lost
     */
    void check();

    /** Makes all writes durable, and releases the device. */
    @Override
    void close();
}
