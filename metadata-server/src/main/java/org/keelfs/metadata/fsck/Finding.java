package org.keelfs.metadata.fsck;

import java.util.Locale;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.namespace.UsageRecount;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.RowRepair;
import org.keelfs.schema.QuotaAccount;

/**
 * A mistake that a check has found.
 *
 * @param inode the file or directory, or null
 * @param chunk the chunk or the pack, or null
 * @param detail what is wrong, as half a sentence
 * @param repair the change of the tables that repairs it; null when no such change does
 * @param onlyVersionsDiffer all replicas are intact, but some have other versions of sectors
 */
record Finding(
        Kind kind,
        @Nullable InodeId inode,
        @Nullable ChunkId chunk,
        String detail,
        @Nullable RowRepair repair,
        boolean onlyVersionsDiffer) {
    /** A mistake that is more than a difference between intact replicas. */
    Finding(
            Kind kind,
            @Nullable InodeId inode,
            @Nullable ChunkId chunk,
            String detail,
            @Nullable RowRepair repair) {
        this(kind, inode, chunk, detail, repair, false);
    }

    /** A wrong number of references. Without any reference there is no repair. */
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

    /** The same finding with the result of a repair. */
    Finding withNote(String note) {
        return new Finding(kind, inode, chunk, detail + "; " + note, repair, onlyVersionsDiffer);
    }

    /** Whether programs cannot read some bytes. */
    boolean isLoss() {
        return kind == Kind.LOST || kind == Kind.LOST_BYTES || kind == Kind.UNUSABLE;
    }

    /** The kind of mistake. */
    enum Kind {
        /** A name of an inode that does not exist, or is of another type. */
        DANGLING_NAME,
        /** An inode without a name. */
        UNREACHABLE,
        LINK_COUNT,
        /** A directory that says it is in another directory. */
        PARENT,
        /** The size of a directory or symlink, or chunks beyond the end of a file. */
        SIZE,
        /** A position of a file with a chunk that does not exist. */
        MISSING_CHUNK,
        /** A chunk that no file has. */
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

        /** The database is an older copy. */
        RESTORED,
        /** A chunk without any replica, or a pack with fewer than k fragments. */
        LOST,
        /** Sectors that no replica can read. */
        LOST_BYTES,
        /**
         * A chunk without a majority of its replicas, or a pack of which fewer than k fragments
         * answer.
         */
        UNUSABLE,
        /** A pack with fragments that are silent, damaged or missing. */
        DEGRADED,
        /** A chunk with replicas that are silent, damaged or behind. */
        UNDER_REPLICATED,
        /** A chunk whose replicas have different versions of some sectors. */
        DIVERGING;

        /** The name in messages. */
        String label() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }
}
