package org.keelfs.metadata.fsck;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import org.junit.jupiter.api.Test;

/** Which findings a check keeps. Here the negative numbers can be repaired. */
class ListedFindingsTest {
    @Test
    void findingsWithoutARepairKeepNoOthersFromTheirs() {
        var found = new ListedFindings<Integer>(finding -> finding < 0);
        found.add(-1);
        for (int i = 1; i <= ListedFindings.LISTED_MAX; i++) {
            found.add(i);
        }
        found.add(-2);
        found.add(-3);
        assertEquals(List.of(-1, -2, -3), found.listed().stream().filter(i -> i < 0).toList());
        assertEquals(ListedFindings.LISTED_MAX, found.listed().size());
        assertEquals(3, found.others());
    }
}
