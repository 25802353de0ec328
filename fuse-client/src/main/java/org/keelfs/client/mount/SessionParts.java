package org.keelfs.client.mount;

import org.keelfs.client.activity.Activity;
import org.keelfs.client.lock.FileLocks;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.quorum.NodeConnections;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.vfs.Vfs;

/** The parts of a {@link ClientStack} whose state passes from one process to the next. */
record SessionParts(
        MetadataSession session,
        MountIdentity identity,
        NamespaceWriter writer,
        FileLocks locks,
        ChunkIo io,
        NodeConnections nodes,
        Vfs vfs,
        Activity activity,
        MountRecord record) {}
