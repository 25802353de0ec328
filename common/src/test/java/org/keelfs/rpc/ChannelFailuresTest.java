package org.keelfs.rpc;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.netty.channel.ConnectTimeoutException;
import java.io.IOException;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.slf4j.event.Level;

final class ChannelFailuresTest {
    /**
     * Whoever reads the log looks for a dead process after the first, for a cut after the others.
     */
    @Test
    void aRefusedConnectionAndACutNetworkAreToldApart() {
        assertDescribed(
                "connection refused",
                new ConnectException(
                        "finishConnect(..) failed with error(-111): Connection refused"));
        assertDescribed(
                "network is unreachable",
                new ConnectException(
                        "connect(..) failed with error(-101): Network is unreachable"));
        assertDescribed("no route to host", new NoRouteToHostException());
        assertDescribed(
                "no response to an attempt to connect",
                new ConnectTimeoutException("connection timed out after 5000 ms"));
    }

    @Test
    void aSystemErrorHasNeitherCallNorNumber() {
        assertDescribed(
                "connection reset by peer",
                new IOException(
                        "recvAddress(..) failed with error(-104): Connection reset by peer"));
    }

    private static void assertDescribed(String expected, IOException failure) {
        assertEquals(expected, ChannelFailures.describe(failure));
    }

    @Test
    void aPeerThatStopsIsNoFault() {
        for (String message :
                List.of(
                        "Connection reset",
                        "Broken pipe",
                        "recvAddress(..) failed with error(-104): Connection reset by peer")) {
            assertTrue(
                    ChannelFailures.isDeparture(ChannelFailures.describe(new IOException(message))),
                    message);
        }
        assertFalse(ChannelFailures.isDeparture("connection timed out"));
    }

    @Test
    void onlyALongAbsenceOrARefusalIsAWarning() {
        assertEquals(Level.INFO, PeerSlot.levelOf(RpcStatus.UNREACHABLE, 14_000_000_000L));
        assertEquals(Level.WARN, PeerSlot.levelOf(RpcStatus.UNREACHABLE, 15_000_000_000L));
        assertEquals(Level.WARN, PeerSlot.levelOf(RpcStatus.REFUSED, 0));
    }
}
