package org.keelfs.it.cluster;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;

/**
 * Reserves a range of loopback ports for one test cluster. Test clusters run in parallel, and none
 * may take the port of a killed server of another cluster. A socket bound to the lowest port
 * reserves the range against all processes.
 */
final class PortRange implements AutoCloseable {
    /** The ranges lie below the ports that {@code scripts/up} chooses by itself. */
    private static final int PORT_MIN = 12_000;

    private static final int PORT_MAX = 20_000;

    /** A server takes two ports, and a mount one. */
    private static final int PORTS = 100;

    private final ServerSocket reservation;

    private PortRange(ServerSocket reservation) {
        this.reservation = reservation;
    }

    /** Takes the first range that is free. */
    static PortRange reserve() {
        for (int port = PORT_MIN; port < PORT_MAX; port += PORTS) {
            try {
                return new PortRange(new ServerSocket(port, 1, InetAddress.getLoopbackAddress()));
            } catch (BindException _) {
                // Another cluster has this range.
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
        throw new AssertionError("all ranges of ports from " + PORT_MIN + " on are taken");
    }

    /** The lowest port for the cluster. */
    int first() {
        return reservation.getLocalPort() + 1;
    }

    @Override
    public void close() {
        try {
            reservation.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
