package org.keelfs.metadata;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;

/**
 * Ports that a server gets back after a restart. They lie below the kernel's ephemeral ports, and
 * below those of the clusters of tests. Each JVM reserves a range by a socket on its lowest port.
 */
public final class TestPorts {
    private static final int PORT_MIN = 10_000;
    private static final int PORT_MAX = 12_000;
    private static final int PORTS = 100;
    private static final ServerSocket RESERVATION = reserve();
    private static int taken;

    private TestPorts() {}

    private static ServerSocket reserve() {
        for (int port = PORT_MIN; port < PORT_MAX; port += PORTS) {
            try {
                return new ServerSocket(port, 1, InetAddress.getLoopbackAddress());
            } catch (IOException _) {
                // Another JVM has this range.
            }
        }
        throw new AssertionError("all ranges of ports are taken");
    }

    /** The next free port of this JVM's range. */
    public static synchronized int next() {
        for (int i = 1; i < PORTS; i++) {
            int port = RESERVATION.getLocalPort() + 1 + (taken++ % (PORTS - 1));
            try (var _ = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
                return port;
            } catch (IOException _) {
                // Another server has this port.
            }
        }
        throw new AssertionError("all ports of the range are taken");
    }
}
