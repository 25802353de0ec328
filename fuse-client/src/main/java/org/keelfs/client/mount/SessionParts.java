package org.keelfs.client.mount;

import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.data.BufferedFileData;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.Receipts;
import org.keelfs.client.vfs.Vfs;
import org.keelfs.crypto.VolumeKeys;

/** The parts of a {@link ClientStack} whose state passes from one process to the next. */
record SessionParts(
        MetadataSession session,
        MountIdentity identity,
        ChunkIo io,
        Vfs vfs,
        BufferedFileData data,
        MetadataCache cache,
        VolumeKeys keys,
        Receipts receipts,
        MountRecord record) {}
