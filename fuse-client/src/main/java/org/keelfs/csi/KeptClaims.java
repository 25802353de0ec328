package org.keelfs.csi;

import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.csi.ClaimStore.Claim;
import org.keelfs.csi.ClaimStore.Kind;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.RenameCommand;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The deleted claims that their storage class keeps for some time, as /kept/ID@TIME. The time of
 * removal is a part of the name, so one rename both deletes a claim and records it. Thread-safe.
 */
public final class KeptClaims {
    private static final Logger LOG = LoggerFactory.getLogger(KeptClaims.class);

    private static final Name KEPT = Name.of("kept");

    record Kept(String id, Instant until, EntryPath path) {}

    private final Volume volume;

    public KeptClaims(Volume volume) {
        this.volume = volume;
    }

    /** Moves a claim here. */
    void put(Claim claim, Instant until) {
        var _ = volume.findOrMakeDirectory(InodeId.ROOT, KEPT, 0700);
        move(claim.path(), EntryPath.of(List.of(KEPT, Name.of(claim.id() + "@" + until))));
    }

    private void move(EntryPath from, EntryPath to) {
        volume.files()
                .rename(
                        volume.call(),
                        volume.directory(from.parent()),
                        from.name(),
                        volume.directory(to.parent()),
                        to.name(),
                        RenameCommand.NOREPLACE);
    }

    /** All kept claims, in the order of their removal. Leaves out what the driver has not made. */
    List<Kept> all() {
        List<Kept> all = new ArrayList<>();
        if (volume.find(InodeId.ROOT, KEPT) instanceof Attributes top && top.isDirectory()) {
            volume.list(top.inode())
                    .forEachRemaining(
                            name -> {
                                if (parse(name) instanceof Kept kept) {
                                    all.add(kept);
                                }
                            });
        }
        all.sort(Comparator.comparing(Kept::until));
        return all;
    }

    private static @Nullable Kept parse(Name name) {
        String[] parts = name.toString().split("@", 2);
        try {
            return parts.length < 2
                    ? null
                    : new Kept(
                            parts[0], Instant.parse(parts[1]), EntryPath.of(List.of(KEPT, name)));
        } catch (DateTimeParseException _) {
            return null;
        }
    }

    /** Moves the claims whose time is over into the trash. */
    void expire(Trash trash) {
        Instant now = Instant.now();
        for (Kept kept : all()) {
            try {
                if (kept.until.isBefore(now)
                        && volume.xattrs(volume.get(kept.path).inode())
                                .containsKey(ClaimStore.DESCRIPTION)) {
                    trash.put(volume.directory(kept.path.parent()), kept.path.name());
                    LOG.info("The time of the deleted volume {} is over", kept.id);
                }
            } catch (FsException e) {
                LOG.warn("The removal of /{} will be repeated: {}", kept.path, e.getMessage());
            }
        }
    }

    /**
     * Makes a kept claim an ordinary one again. The caller makes that durable.
     *
     * @throws FsException EEXIST if the claim exists, or ENOENT if it is not kept
     */
    public void undelete(String id) {
        var claim = new Claim(Kind.VOLUME, id);
        FsException.require(
                !claim.isValid() || volume.find(claim.path()) == null,
                Errno.EEXIST,
                "the claim " + id + " is not deleted");
        List<Kept> found = all().stream().filter(kept -> kept.id.equals(id)).toList();
        FsException.require(
                claim.isValid() && !found.isEmpty(),
                Errno.ENOENT,
                "no deleted claim with the ID " + id + " is kept; see `keelfs csi list`");
        move(found.getLast().path, claim.path());
    }
}
