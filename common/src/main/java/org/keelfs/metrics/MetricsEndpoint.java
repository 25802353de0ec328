package org.keelfs.metrics;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.ExecutorService;
import java.util.function.Supplier;
import org.keelfs.port.HttpCall;
import org.keelfs.port.OpenPort;

/**
 * Serves GET /metrics in the text format of Prometheus. It has no authentication, so it listens on
 * loopback only.
 */
public final class MetricsEndpoint implements AutoCloseable {
    private static final String CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

    private final OpenPort port;
    private final ExecutorService executor;

    /**
     * Starts to listen.
     *
     * @param address port 0 for a free one
     * @param executor runs each task on a thread of its own; closed with the endpoint
     * @param scrape makes the text
     * @throws IOException with a message of one line, when the address cannot be used
     */
    public MetricsEndpoint(
            InetSocketAddress address, ExecutorService executor, Supplier<String> scrape)
            throws IOException {
        if (!address.getAddress().isLoopbackAddress()) {
            throw new IOException("metrics are served on loopback only, not on " + address);
        }
        try {
            port =
                    new OpenPort(
                            address,
                            executor,
                            visit -> answer(new HttpCall(visit.socket()), scrape));
        } catch (IOException e) {
            throw new IOException("cannot serve metrics on " + address + ": " + e.getMessage(), e);
        }
        this.executor = executor;
    }

    private static void answer(HttpCall call, Supplier<String> scrape) throws IOException {
        if (!call.path().equals("/metrics")) {
            call.answer(404, "text/plain", "not found\n");
        } else if (!call.method().equals("GET")) {
            call.answer(405, "text/plain", "GET only\n");
        } else {
            call.answer(200, CONTENT_TYPE, scrape.get());
        }
    }

    /** The address that it listens on. */
    InetSocketAddress address() {
        return port.address();
    }

    @Override
    public void close() {
        port.close();
        executor.close();
    }
}
