package org.keelfs.metadata.fsck;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.keelfs.metadata.fsck.FragmentState.DAMAGED;
import static org.keelfs.metadata.fsck.FragmentState.GOOD;
import static org.keelfs.metadata.fsck.FragmentState.MISSING;
import static org.keelfs.metadata.fsck.FragmentState.SILENT;
import static org.keelfs.metadata.fsck.FragmentState.WRONG;

import com.google.protobuf.ByteString;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.metadata.fsck.Finding.Kind;
import org.keelfs.model.SectorRun;
import org.keelfs.register.Digest;
import org.keelfs.register.SectorHash;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackRow;
import org.keelfs.wire.proto.InspectProto.ChunkFacts;

/** The answers of nodes about a pack of 2+1. */
final class PackVerdictTest {
    private static final PackRow PACK = PackedTables.pack(100);
    private static final Fragment FIRST = PACK.fragments().getFirst();

    private static ChunkFacts.Builder facts(int lacking) {
        Digest digest =
                SectorHash.of(
                        new SectorRun(0, PACK.form().stripes().fragmentSectors() - lacking),
                        FIRST.timestamp());
        return ChunkFacts.newBuilder()
                .setSealed(FIRST.epoch())
                .setDigestHigh(digest.high())
                .setDigestLow(digest.low());
    }

    private static FragmentState state(ChunkFacts.Builder facts) {
        return FragmentState.of(PACK, FIRST, facts.build());
    }

    private static Kind kind(FragmentState... states) {
        return new PackVerdict(PACK, List.of(states)).kind();
    }

    @Test
    void aFragmentNeedsAllItsSectorsAndItsHash() {
        assertEquals(GOOD, state(facts(0)));
        assertEquals(GOOD, state(facts(0).setSha256(ByteString.copyFrom(FIRST.sha256()))));
        assertEquals(WRONG, state(facts(0).setSha256(ByteString.copyFromUtf8("other"))));
        assertEquals(DAMAGED, state(facts(0).setDamaged(true)));
        assertEquals(MISSING, state(facts(1)));
        assertEquals(MISSING, state(ChunkFacts.newBuilder()));
        assertEquals(SILENT, FragmentState.of(PACK, FIRST, null));
    }

    @Test
    void neitherSilenceNorDamageMakesAPackLost() {
        assertEquals(Kind.DEGRADED, kind(GOOD, GOOD, MISSING));
        assertEquals(Kind.DEGRADED, kind(DAMAGED, DAMAGED, DAMAGED));
        assertEquals(Kind.UNUSABLE, kind(SILENT, SILENT, MISSING));
        assertEquals(Kind.LOST, kind(GOOD, WRONG, MISSING));
        assertFalse(new PackVerdict(PACK, List.of(GOOD, GOOD, SILENT)).isRepairable());
    }
}
