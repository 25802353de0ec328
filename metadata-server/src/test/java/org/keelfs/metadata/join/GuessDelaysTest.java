package org.keelfs.metadata.join;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;

final class GuessDelaysTest {
    private final GuessDelays delays = new GuessDelays();

    private void guessThrice(String user, String address) {
        for (int i = 0; i < 3; i++) {
            assertEquals(0, delays.begin(user, address, 0));
        }
    }

    @Test
    void theDelayDoublesUpToItsLimit() {
        guessThrice("alice", "a");
        long nowMs = 0;
        for (long seconds : new long[] {1, 2, 4, 8, 16, 32, 64, 64}) {
            assertEquals(seconds * 1_000, delays.begin("alice", "a", nowMs));
            nowMs += seconds * 1_000;
            assertEquals(0, delays.begin("alice", "a", nowMs));
        }
        delays.onRight("alice", "a");
        assertEquals(0, delays.begin("alice", "a", nowMs));
    }

    @Test
    void aStrangerDelaysNoOtherAddressAndNoOtherUser() {
        guessThrice("alice", "10.0.0.1");
        assertEquals(0, delays.begin("alice", "10.0.0.2", 0));
        assertEquals(0, delays.begin("bob", "10.0.0.1", 0));
    }

    @Test
    void oneNetworkOfIpv6IsOneAddress() {
        guessThrice("alice", "2001:db8:0:1:0:0:0:1");
        assertEquals(1_000, delays.begin("alice", "2001:db8:0:1:5:0:0:2", 0));
        assertEquals(0, delays.begin("alice", "2001:db8:0:2:0:0:0:1", 0));
    }

    @Test
    void onePasswordIsNotTriedOnAllNames() {
        for (int i = 0; i < 100; i++) {
            assertEquals(0, delays.begin("user" + i, "a", 0));
            delays.onWrong("a", 0);
        }
        assertEquals(6_000, delays.begin("alice", "a", 0));
        assertEquals(0, delays.begin("alice", "b", 0));
        assertEquals(0, delays.begin("alice", "a", 6_000));
    }
}
