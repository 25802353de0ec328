package org.keelfs.client.block;

import java.util.concurrent.Executor;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.lock.FileLocks;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.permissions.CheckedFileSystem;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.crypto.VolumeKeys;

/**
 * The parts of a client that block devices use.
 *
 * @param files the file system with all decorators of a mount
 * @param checked its inner part, for the operations that {@link FileSystem} lacks
 * @param workers runs tasks that wait, each on a thread of its own
 */
public record BlockParts(
        FileSystem files,
        CheckedFileSystem checked,
        MetadataSession session,
        FileLocks locks,
        ChunkIo io,
        VolumeKeys keys,
        Executor workers) {}
