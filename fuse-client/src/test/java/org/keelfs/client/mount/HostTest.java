package org.keelfs.client.mount;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.keelfs.client.api.Call;
import org.keelfs.model.Caller;

class HostTest {
    @Test
    void theOwnerOfAMountIsKnownWhateverIdentityTheSessionGivesItsCalls() {
        var login = new Caller(70_001, 70_001, new int[0], 0);
        assertTrue(Host.isOwner(new Call(login, (int) ProcessHandle.current().pid(), 0, true)));
        assertFalse(Host.isOwner(new Call(Caller.ROOT, 0, 0, true)), "another PID namespace");
    }
}
