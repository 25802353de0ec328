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

    /** A refused mount asks again within this time. */
    private static final long NEXT_NS = TimeUnit.SECONDS.toNanos(1);

    private record Turn(Object holder, long session, long call, long beganNs) {}

    /** By volume. */
    private final Map<Integer, Turn> turns = new HashMap<>();

    /**
     * By volume, the first refused call of another holder. So nobody keeps the turn by asking fast.
     */
    private final Map<Integer, Turn> next = new HashMap<>();

    /** Begins or ends a turn. Returns whether the call has the turn now. */
    boolean onRequest(int volume, Object holder, QuotaTurnRequest request, long nowNs) {
        turns.values().removeIf(turn -> nowNs - turn.beganNs >= TURN_NS);
        next.values().removeIf(turn -> nowNs - turn.beganNs >= NEXT_NS);
        boolean isNext =
                !(next.get(volume) instanceof Turn waiting) || waiting.holder.equals(holder);
        if (!isNext && !turns.containsKey(volume)) {
            return false;
        }
        Turn turn =
                turns.computeIfAbsent(
                        volume,
                        _ -> new Turn(holder, request.getSession(), request.getCall(), nowNs));
        boolean own = turn.session == request.getSession() && turn.call == request.getCall();
        if (isNext) {
            next.compute(
                    volume,
                    (_, _) ->
                            turn.holder.equals(holder) || request.getEnds()
                                    ? null
                                    : new Turn(holder, 0, 0, nowNs));
        }
        if (own && request.getEnds()) {
            turns.remove(volume);
        }
        return own && !request.getEnds();
    }
}
