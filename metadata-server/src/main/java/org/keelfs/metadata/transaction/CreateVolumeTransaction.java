package org.keelfs.metadata.transaction;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.namespace.RootDirectory;
import org.keelfs.schema.Counter;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.QuotaRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.Usage;
import org.keelfs.schema.VolumeOwner;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.MessageLimits;

/**
 * Creates a volume with its root directory. Fails with EEXIST if the name is taken.
 *
 * @param keyring the volume's master key, encrypted; the array must not be modified
 * @param uid owner of the root directory
 * @param owner the owner of a private volume, otherwise null
 */
public record CreateVolumeTransaction(
        String name,
        int chunkBytes,
        int replicas,
        byte[] keyring,
        int uid,
        int gid,
        long timeNs,
        @Nullable VolumeOwner owner)
        implements Transaction<VolumeRow> {
    private static final int CHUNK_BYTES_MIN = 1 << 20;
    private static final int CHUNK_BYTES_MAX = 64 << 20;

    private static final int ROOT_MODE = 0755;

    /**
     * The allowed names, which need no quoting on command lines, in /etc/fstab or in configuration
     * files.
     */
    private static final String NAMES = "[A-Za-z0-9][A-Za-z0-9._-]{0,63}";

    /** Creates an ordinary volume, which is protected by a password. */
    public CreateVolumeTransaction(
            String name,
            int chunkBytes,
            int replicas,
            byte[] keyring,
            int uid,
            int gid,
            long timeNs) {
        this(name, chunkBytes, replicas, keyring, uid, gid, timeNs, null);
    }

    @Override
    public VolumeRow apply(Tables tables) {
        boolean chunkFits =
                chunkBytes >= CHUNK_BYTES_MIN
                        && chunkBytes <= CHUNK_BYTES_MAX
                        && Integer.bitCount(chunkBytes) == 1;
        if (!chunkFits) {
            throw new FsException(
                    Errno.EINVAL, "chunk size must be a power of two from 1 to 64 MiB");
        }
        if (replicas < 1 || replicas > MessageLimits.REPLICAS_MAX) {
            throw new FsException(
                    Errno.EINVAL, "replicas must be 1 to " + MessageLimits.REPLICAS_MAX);
        }
        if (!name.matches(NAMES)) {
            throw new FsException(
                    Errno.EINVAL,
                    "a volume's name has up to 64 letters, digits, '.', '-' and '_', and begins"
                            + " with a letter or digit");
        }
        if (tables.volumes().stream().anyMatch(row -> row.name().equals(name))) {
            throw new FsException(Errno.EEXIST, "volume '" + name + "' exists");
        }
        if (tables.volumes().size() + tables.removedVolumes().all().size()
                >= MessageLimits.VOLUMES_MAX) {
            throw new FsException(
                    Errno.ENOSPC, "a cluster has up to " + MessageLimits.VOLUMES_MAX + " volumes");
        }
        int id = Math.toIntExact(tables.draw(Counter.VOLUME));
        var root = RootDirectory.create(tables, id, uid, gid, ROOT_MODE, timeNs);
        VolumeRow row =
                new VolumeRow(id, name, chunkBytes, replicas, keyring, root.id(), owner)
                        .withReplicas(replicas, tables.nodes());
        tables.putVolume(row);
        QuotaRow usual = tables.usage().quota(QuotaAccount.NEW_PRIVATE_VOLUMES);
        if (row.isPrivate() && usual != null) {
            tables.usage()
                    .putQuota(new QuotaRow(QuotaAccount.ofVolume(id), usual.limit(), Usage.ZERO));
        }
        return row;
    }
}
