package org.keelfs.schema;

import java.util.ArrayList;
import java.util.List;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.DiskClass;

/**
 * An erasure-coded chunk (pack): the contents of a chunk, stored as data and parity fragments
 * (DESIGN, "Erasure coding"). The contents never change.
 *
 * @param id allocated like a chunk id; also the key id for the encryption
 * @param epoch the epoch in which it was created; also the timestamp for the encryption
 * @param replicas the replica count of its volume, used to compute the space that it saves
 * @param fragments the k data fragments, then the m parity fragments
 * @param references number of packed chunks that use it, plus the chunks whose replicas overlay it
 * @param diskClass the class on which its fragments belong; NONE for any
 */
public record PackRow(
        long id,
        int volume,
        long epoch,
        int replicas,
        PackForm form,
        List<Fragment> fragments,
        int references,
        DiskClass diskClass) {
    public PackRow {
        fragments = List.copyOf(fragments);
        FsException.require(
                fragments.size() == form.code().fragments(),
                Errno.EINVAL,
                "a pack has k + m fragments");
    }

    /** A pack without a disk class. */
    public PackRow(
            long id,
            int volume,
            long epoch,
            int replicas,
            PackForm form,
            List<Fragment> fragments,
            int references) {
        this(id, volume, epoch, replicas, form, fragments, references, DiskClass.NONE);
    }

    public PackRow withClass(DiskClass next) {
        return new PackRow(id, volume, epoch, replicas, form, fragments, references, next);
    }

    public PackRow withReferences(int count) {
        return new PackRow(id, volume, epoch, replicas, form, fragments, count, diskClass);
    }

    public PackRow withFragments(List<Fragment> others) {
        return new PackRow(id, volume, epoch, replicas, form, others, references, diskClass);
    }

    /** A copy of this pack with the SHA-256 of each fragment. */
    public PackRow withHashes(List<byte[]> hashes) {
        var hashed = new ArrayList<Fragment>();
        for (Fragment each : fragments) {
            hashed.add(
                    new Fragment(each.id(), each.node(), each.epoch(), hashes.get(hashed.size())));
        }
        return withFragments(hashed);
    }
}
