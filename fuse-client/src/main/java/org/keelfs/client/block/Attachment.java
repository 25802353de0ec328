package org.keelfs.client.block;

import org.keelfs.client.api.BlockDevice;

/** A block device that this host uses. */
public interface Attachment extends AutoCloseable {
    BlockDevice device();

    /**
     * Keeps the device attached. One thread calls this every few seconds.
     *
     * @throws org.keelfs.base.FsException if the device is lost for good
     */
    void check();

    /** Makes all writes durable, and leaves the device to others. */
    @Override
    void close();
}
