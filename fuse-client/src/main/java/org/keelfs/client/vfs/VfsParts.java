package org.keelfs.client.vfs;

import java.util.concurrent.Executor;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.data.FileData;
import org.keelfs.client.inode.BindMounts;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.InodeAccess;
import org.keelfs.client.inode.InodeReader;
import org.keelfs.client.inode.Pins;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.client.quota.MountQuotas;

/**
 * The parts of a mount that most system calls need. Each is thread-safe.
 *
 * @param waiters runs each task on a thread that may wait
 */
record VfsParts(
        Leases leases,
        NamespaceWriter writer,
        MetadataCache cache,
        FileData data,
        FileStates states,
        InodeReader reader,
        InodeAccess access,
        Pins pins,
        MountQuotas quotas,
        FileWriters writers,
        ClosedFiles closed,
        BindMounts binds,
        Executor waiters) {}
