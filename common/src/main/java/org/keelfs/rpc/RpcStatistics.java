package org.keelfs.rpc;

import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;

/** Counters of a transport over all its connections. Thread-safe. */
public final class RpcStatistics {
    private final AtomicLong connections = new AtomicLong();
    private final AtomicLong unansweredBytes = new AtomicLong();
    private final ConcurrentHashMap<Rpc<?, ?>, LongAdder> calls = new ConcurrentHashMap<>();
    private final LongAdder requests = new LongAdder();
    private final LongAdder refused = new LongAdder();
    private final LongAdder busy = new LongAdder();
    private final LongAdder bytesIn = new LongAdder();
    private final LongAdder bytesOut = new LongAdder();

    RpcStatistics() {}

    /** Connections that are up now. */
    public long connections() {
        return connections.get();
    }

    /** Total bytes of received requests that have not been replied to. */
    public long unansweredBytes() {
        return unansweredBytes.get();
    }

    /** Calls of this method that were sent. */
    public long calls(Rpc<?, ?> method) {
        LongAdder sent = calls.get(method);
        return sent == null ? 0 : sent.sum();
    }

    /** Requests received. */
    public long requests() {
        return requests.sum();
    }

    /** Requests refused because of the sender's role. */
    public long refused() {
        return refused.sum();
    }

    /**
     * Number of calls and requests that failed with BUSY because a limit of the transport was
     * reached.
     */
    public long busy() {
        return busy.sum();
    }

    /** Bytes of frames received, excluding TLS overhead. */
    public long bytesIn() {
        return bytesIn.sum();
    }

    /** Bytes of frames sent. */
    public long bytesOut() {
        return bytesOut.sum();
    }

    void onConnect() {
        connections.incrementAndGet();
    }

    void onDisconnect() {
        connections.decrementAndGet();
    }

    void onCall(Rpc<?, ?> method) {
        calls.computeIfAbsent(method, _ -> new LongAdder()).increment();
    }

    void onRequest(int bytes) {
        requests.increment();
        unansweredBytes.addAndGet(bytes);
    }

    void onRequestEnd(int bytes) {
        unansweredBytes.addAndGet(-bytes);
    }

    void onRefused() {
        refused.increment();
    }

    void onBusy() {
        busy.increment();
    }

    void onFrameIn(int bytes) {
        bytesIn.add(bytes);
    }

    void onFrameOut(int bytes) {
        bytesOut.add(bytes);
    }
}
