package org.keelfs.metadata.fsck;

import java.util.Locale;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.namespace.UsageRecount;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.RowRepair;
import org.keelfs.schema.QuotaAccount;

/**
 * An inconsistency that fsck has found.
 *
 * @param inode the file or directory, or null
 * @param chunk the chunk or erasure-coded chunk (pack), or null
 * @param detail what is wrong, as a sentence fragment
 * @param repair the change to the tables that repairs it, or null if there is none
 * @param onlyVersionsDiffer whether all replicas are intact, but some have other versions of
 *     sectors
 */
record Finding(
        Kind kind,
        @Nullable InodeId inode,
        @Nullable ChunkId chunk,
        String detail,
        @Nullable RowRepair repair,
        boolean onlyVersionsDiffer) {
    /** Creates a finding that is more serious than a difference between intact replicas. */
    Finding(
            Kind kind,
            @Nullable InodeId inode,
            @Nullable ChunkId chunk,
            String detail,
            @Nullable RowRepair repair) {
        this(kind, inode, chunk, detail, repair, false);
    }

    /**
     * Creates a finding for a wrong reference count. There is no repair for a chunk without any
     * reference.
     */
    static Finding ofReferences(
            @Nullable InodeId inode, ChunkId chunk, String detail, @Nullable RowRepair repair) {
        return new Finding(
                repair == null ? Kind.UNUSED_CHUNK : Kind.REFERENCES, inode, chunk, detail, repair);
    }

    /** A usage sum that differs from its recount. */
    static Finding of(UsageRecount.Mismatch wrong) {
        QuotaAccount account = wrong.account();
        String detail =
                "%s of volume %d counts %d blocks and %d files, and should count %d and %d"
                        .formatted(
                                account.describe(),
                                account.volume(),
                                wrong.stored().blocks(),
                                wrong.stored().files(),
                                wrong.counted().blocks(),
                                wrong.counted().files());
        return new Finding(
                Kind.USAGE,
                account.kind() == QuotaAccount.Kind.DIRECTORY ? new InodeId(account.id()) : null,
                null,
                detail,
                new RowRepair.Sum(account, wrong.counted().minus(wrong.stored())));
    }

    /** Returns a copy of this finding with the result of a repair appended. */
    Finding withNote(String note) {
        return new Finding(kind, inode, chunk, detail + "; " + note, repair, onlyVersionsDiffer);
    }

    /** Whether applications cannot read some of the data. */
    boolean isLoss() {
        return kind == Kind.LOST || kind == Kind.LOST_BYTES || kind == Kind.UNUSABLE;
    }

    /** The kind of inconsistency. */
    enum Kind {
        /** A directory entry whose inode does not exist, or is of another type. */
        DANGLING_NAME,
        /** An inode without a directory entry. */
        UNREACHABLE,
        LINK_COUNT,
        /** A directory whose parent pointer refers to the wrong directory. */
        PARENT,
        /** The size of a directory or symlink, or chunks beyond the end of a file. */
        SIZE,
        /** A position of a file with a chunk that does not exist. */
        MISSING_CHUNK,
        /** A chunk that no file refers to. */
        UNUSED_CHUNK,
        /** A chunk with a wrong number of references. */
        REFERENCES,
        COUNTER,
        /** An index of chunks or packs that contradicts a row. */
        INDEX,
        /** The old rows of snapshots contradict their index or their list. */
        LAYERS,
        /** A wrong sum of bytes or files, which quotas and {@code keelfs du} use. */
        USAGE,

        /** The database was restored from an older copy. */
        RESTORED,
        /** A chunk without any replica, or a pack with fewer than k fragments. */
        LOST,
        /** Sectors that no replica can read. */
        LOST_BYTES,
        /**
         * A chunk without a majority of its replicas, or a pack with fewer than k reachable
         * fragments.
         */
        UNUSABLE,
        /** A pack with fragments that are unreachable, damaged or missing. */
        DEGRADED,
        /** A chunk with replicas that are unreachable, damaged or stale. */
        UNDER_REPLICATED,
        /** A chunk whose replicas have different versions of some sectors. */
        DIVERGING;

        /** The name in messages. */
        String label() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }
}
