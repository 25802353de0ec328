package org.keelfs.metadata.quota;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.keelfs.wire.proto.QuotaProto.QuotaTurnRequest;

/**
 * Lets the large calls under the quotas of a volume run one at a time. Each of them then sees what
 * the one before has added. Confined to the service's executor.
 */
final class QuotaLock {
    /** The turn of a mount that has died or is stuck ends after this time. */
    static final long TURN_NS = TimeUnit.SECONDS.toNanos(10);

    private record Turn(long session, long call, long beganNs) {}

    /** By volume. */
    private final Map<Integer, Turn> turns = new HashMap<>();

    /** Begins or ends a turn. Returns whether the call has the turn now. */
    boolean onRequest(int volume, QuotaTurnRequest request, long nowNs) {
        turns.values().removeIf(turn -> nowNs - turn.beganNs >= TURN_NS);
        Turn turn =
                turns.computeIfAbsent(
                        volume, _ -> new Turn(request.getSession(), request.getCall(), nowNs));
        boolean own = turn.session == request.getSession() && turn.call == request.getCall();
        if (own && request.getEnds()) {
            turns.remove(volume);
        }
        return own && !request.getEnds();
    }
}
