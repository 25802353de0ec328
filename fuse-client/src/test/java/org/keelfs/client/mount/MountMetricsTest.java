package org.keelfs.client.mount;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.Executors;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.keelfs.metrics.Meters;

final class MountMetricsTest {
    @Test
    void aMountTakesItsPortWhenTheLastMountHasEnded() throws IOException {
        try (var timer = Executors.newSingleThreadScheduledExecutor()) {
            int port;
            Runnable end;
            try (var taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
                port = taken.getLocalPort();
                end = MountMetrics.serve(port, new Meters(), timer);
            }
            try {
                Awaitility.await()
                        .ignoreExceptions()
                        .untilAsserted(
                                () -> new Socket(InetAddress.getLoopbackAddress(), port).close());
            } finally {
                end.run();
            }
        }
    }
}
