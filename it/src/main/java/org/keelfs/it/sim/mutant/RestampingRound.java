package org.keelfs.it.sim.mutant;

import java.util.HashMap;
import java.util.Map;
import org.keelfs.model.NodeId;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.Round;
import org.keelfs.register.RoundEffects;

/** A round that sends its WRITEs under new timestamps, against R6 and R8. */
final class RestampingRound<O> implements Round<O> {
    private final Round<O> real;
    private final ChunkSession session;
    private final Map<RegisterRequest, RegisterRequest> originals = new HashMap<>();
    private int correctWrites;

    /**
     * @param correctWrites number of WRITEs at the start that keep their timestamp
     */
    RestampingRound(Round<O> real, ChunkSession session, int correctWrites) {
        this.real = real;
        this.session = session;
        this.correctWrites = correctWrites;
    }

    private RoundEffects<O> restamping(RoundEffects<O> out) {
        return new RoundEffects<>() {
            @Override
            public void send(NodeId to, RegisterRequest request) {
                var sent = request;
                if (request instanceof RegisterRequest.Write write && correctWrites-- <= 0) {
                    sent =
                            new RegisterRequest.Write(
                                    write.chunk(),
                                    write.epoch(),
                                    write.run(),
                                    session.nextTimestamp(),
                                    write.payload());
                    originals.put(sent, request);
                }
                out.send(to, sent);
            }

            @Override
            public void finish(O outcome) {
                out.finish(outcome);
            }
        };
    }

    @Override
    public void start(long nowNs, RoundEffects<O> out) {
        real.start(nowNs, restamping(out));
    }

    @Override
    public void onReply(
            NodeId from,
            RegisterRequest request,
            RegisterReply reply,
            long nowNs,
            RoundEffects<O> out) {
        real.onReply(from, originals.getOrDefault(request, request), reply, nowNs, restamping(out));
    }

    @Override
    public void onFailure(NodeId from, RegisterRequest request, long nowNs, RoundEffects<O> out) {
        real.onFailure(from, originals.getOrDefault(request, request), nowNs, restamping(out));
    }

    @Override
    public void onTick(long nowNs, RoundEffects<O> out) {
        real.onTick(nowNs, restamping(out));
    }

    @Override
    public long nextDeadlineNs() {
        return real.nextDeadlineNs();
    }

    @Override
    public void invariants() {
        real.invariants();
    }
}
