package org.keelfs.rpc;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Release;

/**
 * Tallies which metadata servers respond while there is no leader, in order to decide whether
 * waiting calls should fail and with which message. Not thread-safe.
 */
final class MemberRoll {
    private final List<String> answering = new ArrayList<>();
    private final List<String> unresponsive = new ArrayList<>();
    private final List<RpcException> refusals = new ArrayList<>();
    private int failed;

    /** The message of a server at its connection limit. That server may be the leader. */
    private @Nullable String limit;

    /** The message about a server that runs an older release. It may be the leader too. */
    private @Nullable String older;

    /**
     * @param failure the failure of the last poll; null after a reply, or while the first poll is
     *     outstanding
     */
    void add(String name, String address, boolean answers, @Nullable RpcException failure) {
        (answers ? answering : unresponsive).add(name + " (" + address + ")");
        if (!answers && failure != null) {
            failed++;
            if (failure.status() == RpcStatus.REFUSED) {
                refusals.add(failure);
            } else if (String.valueOf(failure.getMessage()).contains(Acceptor.AT_LIMIT)) {
                limit = failure.getMessage();
            } else if (Release.awaitsUpgrade(failure.getMessage())) {
                older = failure.getMessage();
            }
        }
    }

    /** Whether no leader is to be expected soon. */
    boolean isHopeless() {
        return older != null || lacksMajority();
    }

    /** Whether so many servers have failed that the others cannot elect a leader. */
    private boolean lacksMajority() {
        return failed > 0 && 2 * failed >= size();
    }

    /**
     * Returns the refusal if a majority of the servers refuses this process, for example because
     * its certificate is revoked, and otherwise null.
     */
    @Nullable RpcException refusal() {
        return 2 * refusals.size() > size() ? refusals.getFirst() : null;
    }

    private int size() {
        return answering.size() + unresponsive.size();
    }

    /** Returns a one-line explanation for the user. */
    @Override
    public String toString() {
        if (older != null) {
            return older;
        }
        String problem =
                lacksMajority()
                        ? "no majority of the metadata servers responds"
                        : "no metadata server leads";
        var line = new StringBuilder(limit == null ? problem : limit);
        if (!answering.isEmpty()) {
            line.append("; answering: ").append(String.join(", ", answering));
        }
        if (!unresponsive.isEmpty()) {
            line.append("; not answering: ").append(String.join(", ", unresponsive));
        }
        return line.toString();
    }
}
