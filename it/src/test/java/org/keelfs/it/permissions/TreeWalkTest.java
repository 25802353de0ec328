package org.keelfs.it.permissions;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.client.api.Call;
import org.keelfs.client.volume.TreeWalk;
import org.keelfs.client.volume.Volume;
import org.keelfs.it.bench.MemoryFileSystem;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

final class TreeWalkTest {
    /** An export would otherwise lack the file, and succeed. */
    @Test
    void aListedNameThatIsGoneIsReported() {
        var volume =
                new Volume(
                        new MemoryFileSystem(false, 1 << 20, 0), new Call(Caller.ROOT, 1, 0, true));
        for (String name : List.of("a", "b")) {
            var _ = volume.findOrMakeDirectory(InodeId.ROOT, Name.of(name), 0755);
        }
        var failures = new ArrayList<String>();
        TreeWalk walk =
                volume.walk(
                        volume.attributes(InodeId.ROOT),
                        (path, e) -> failures.add(path.name() + " " + e.errno()));
        assertNotNull(walk.next());
        assertNotNull(walk.next());
        volume.remove(InodeId.ROOT, Name.of("b"), true);
        assertNull(walk.next());
        assertEquals(List.of("b ESTALE"), failures);
    }
}
