package org.keelfs.metadata.fsck;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.SectorRun;
import org.keelfs.register.Digest;
import org.keelfs.register.SectorHash;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackRow;
import org.keelfs.wire.proto.InspectProto.ChunkFacts;

/** The state of a fragment on its node. */
enum FragmentState {
    GOOD("is good"),
    /** The node did not respond, but may have the fragment. */
    SILENT("has no response"),
    /** The other sectors still serve reads. */
    DAMAGED("has damaged sectors"),
    MISSING("is missing"),
    WRONG("has another SHA-256");

    /** The words for this state in a message. */
    final String text;

    FragmentState(String text) {
        this.text = text;
    }

    /**
     * @param facts the node's reply, or null
     */
    static FragmentState of(PackRow pack, Fragment fragment, @Nullable ChunkFacts facts) {
        if (facts == null) {
            return SILENT;
        }
        Digest whole =
                SectorHash.of(
                        new SectorRun(0, pack.form().stripes().fragmentSectors()),
                        fragment.timestamp());
        if (facts.getSealed() != fragment.epoch()
                || !whole.equals(new Digest(facts.getDigestHigh(), facts.getDigestLow()))) {
            return MISSING;
        }
        if (facts.getDamaged()) {
            return DAMAGED;
        }
        return facts.getSha256().isEmpty()
                        || Arrays.equals(facts.getSha256().toByteArray(), fragment.sha256())
                ? GOOD
                : WRONG;
    }

    /** Whether the node's fragment is useless for reads and rebuilds, now and later. */
    boolean isLost() {
        return this == MISSING || this == WRONG;
    }

    /** Whether the node has reported that the fragment is bad. */
    boolean needsRebuild() {
        return this == DAMAGED || isLost();
    }
}
