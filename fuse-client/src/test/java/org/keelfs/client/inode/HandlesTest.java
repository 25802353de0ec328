package org.keelfs.client.inode;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.client.restart.MountRecord;

final class HandlesTest {
    @Test
    void anIdleListingLosesItsPageAndKeepsItsEnd() {
        var handles = new Handles(MountRecord.NONE);
        var page = new DirectoryPage(0, List.of(), false, 700);
        for (int handle = 1; handle <= Handles.PAGES_MAX + 1; handle++) {
            handles.keepPage(handle, page);
            assertEquals(page, handles.page(1));
        }
        assertNull(handles.page(2));
        handles.keepPage(2, new DirectoryPage(10, List.of(), false, 900));
        assertEquals(700, handles.streamEnd(2));
    }
}
