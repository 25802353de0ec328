package org.keelfs.metadata.nodes;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

final class NodeContactTest {
    /** Status ignores what mounts report about a node that is not steady. */
    @Test
    void aNodeThatMissesSingleProbesIsSteadyUntilItIsUnreachable() {
        var contact = new NodeContact();
        for (int probe = 1; probe <= 20; probe++) {
            contact.onProbed(probe % 4 != 0);
        }
        assertTrue(contact.isSteady());

        contact.onProbed(false);
        assertFalse(contact.isSteady());
    }
}
