package org.keelfs.client.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;

final class LookupLayoutsTest {
    private static final Layout LAYOUT = Layout.newBuilder().setEpoch(3).build();
    private static final LayoutWant READ = LayoutWant.newBuilder().setInode(7).build();
    private final LookupLayouts layouts = new LookupLayouts();
    private boolean granted = true;

    private void lookUp() {
        layouts.onLookup(new InodeId(7), LAYOUT, () -> granted, 0);
    }

    @Test
    void aLayoutServesOneReadUnderItsGrant() {
        lookUp();
        assertEquals(LAYOUT, layouts.take(READ, 0));
        assertNull(layouts.take(READ, 0));
        lookUp();
        assertNull(layouts.take(READ.toBuilder().setChange(true).build(), 0));
        assertNull(layouts.take(READ, 0));
        lookUp();
        assertNull(layouts.take(READ, LookupLayouts.LIFE_NS + 1));
        lookUp();
        granted = false;
        assertNull(layouts.take(READ, 0));
    }

    @Test
    void lookupsWithoutReadsStopAsking() {
        lookUp();
        assertFalse(layouts.areWanted());
        var _ = layouts.take(READ, 0);
        for (int i = 0; i < LookupLayouts.CREDIT_PER_READ; i++) {
            assertTrue(layouts.areWanted());
            lookUp();
        }
        assertFalse(layouts.areWanted());
    }
}
