package org.keelfs.csi;

import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.quota.MountQuotas;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.csi.ClaimStore.Description;
import org.keelfs.csi.ClaimStore.Kind;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * A claim, as {@code keelfs csi list} shows it.
 *
 * @param id the name of its PersistentVolume
 * @param namespace null, like the name, if the creator of the claim has not told it
 * @param directory where its files are, from the root of the Keelfs volume
 * @param keptUntil when a deleted claim will be removed, in ISO 8601; null if it is not deleted
 */
public record ClaimReport(
        String id,
        @Nullable String namespace,
        @Nullable String name,
        String directory,
        long usedBytes,
        long sizeBytes,
        long usedFiles,
        @Nullable String keptUntil) {

    /** The claims of a Keelfs volume, ordered by namespace and name. Changes nothing. */
    public static List<ClaimReport> all(Volume volume) {
        List<ClaimReport> all = new ArrayList<>();
        if (volume.find(InodeId.ROOT, Kind.VOLUME.directory) instanceof Attributes top) {
            volume.list(top.inode())
                    .forEachRemaining(
                            id -> {
                                var path = EntryPath.of(List.of(Kind.VOLUME.directory, id));
                                read(volume, id.toString(), path, null).ifPresent(all::add);
                            });
        }
        for (KeptClaims.Kept kept : new KeptClaims(volume).all()) {
            read(volume, kept.id(), kept.path(), kept.until()).ifPresent(all::add);
        }
        all.sort(
                Comparator.comparing((ClaimReport each) -> Objects.toString(each.namespace, ""))
                        .thenComparing(each -> Objects.toString(each.name, ""))
                        .thenComparing(ClaimReport::directory));
        return all;
    }

    /** Returns nothing for a directory that is no claim, or has just been removed. */
    private static Optional<ClaimReport> read(
            Volume volume, String id, EntryPath path, @Nullable Instant keptUntil) {
        try {
            InodeId inode = volume.get(path).inode();
            Map<Name, byte[]> xattrs = volume.xattrs(inode);
            if (!(xattrs.get(ClaimStore.DESCRIPTION) instanceof byte[] description)) {
                return Optional.empty();
            }
            var parameters = ClaimParameters.of(xattrs);
            byte[] usage = volume.files().getXattr(volume.call(), inode, MountQuotas.USAGE);
            String[] used = new String(usage, StandardCharsets.US_ASCII).split(" ", -1);
            return Optional.of(
                    new ClaimReport(
                            id,
                            parameters.namespace(),
                            parameters.name(),
                            "/" + path.child(ClaimStore.DATA),
                            Long.parseLong(used[0]),
                            Description.decode(description).bytes(),
                            Long.parseLong(used[1]),
                            keptUntil == null ? null : keptUntil.toString()));
        } catch (FsException e) {
            if (e.errno() == Errno.ENOENT || e.errno() == Errno.ESTALE) {
                return Optional.empty();
            }
            throw e;
        }
    }
}
