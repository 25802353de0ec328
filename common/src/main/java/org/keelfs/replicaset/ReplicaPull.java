package org.keelfs.replicaset;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.StampMap;
import org.keelfs.register.StampRun;
import org.keelfs.register.ValueRun;

/**
 * One pass in which a replica finds the writes that it has missed and reads them from the other
 * members, while applications keep using the chunk (R7). The epoch must be recorded as OPEN. The
 * driver sends the requests, and passes the values to {@code ReplicaRegister.onCatchUp}. Confined
 * to its driver.
 */
public class ReplicaPull {
    private final RegisterRequest.Stamps question;
    private final TreeMap<NodeId, StampMap> sources = new TreeMap<>();
    private final StampMap missing = new StampMap();

    /**
     * @param question a STAMPS request for the whole chunk in the OPEN epoch, which the driver
     *     sends to the other members
     */
    public ReplicaPull(RegisterRequest.Stamps question) {
        this.question = question;
    }

    /**
     * Records another member's reply. The member becomes a source only if it is sealed in the
     * epoch.
     */
    public void onStamps(NodeId from, RegisterReply.StampsAnswer answer) {
        if (answer.sealed() == question.epoch()) {
            sources.put(from, StampMap.of(answer.stamps()));
        }
    }

    /** The members to read from, ascending. */
    public List<NodeId> sources() {
        return List.copyOf(sources.keySet());
    }

    /**
     * Finds the runs that are newer at the sources, in ascending order. If there are several
     * sources, two must report a timestamp, because otherwise a single malicious node could get its
     * value to a majority.
     *
     * @param own the timestamps of this member
     */
    public List<StampRun> plan(List<StampRun> own) {
        StampMap here = StampMap.of(own);
        for (StampMap source : sources.values()) {
            source.forEachDifference(
                    here,
                    question.range(),
                    stamp -> {
                        boolean plausible =
                                Long.compareUnsigned(stamp.timestamp().epoch(), question.epoch())
                                        <= 0;
                        if (plausible && stamp.timestamp().isAfter(here.at(stamp.run().first()))) {
                            addConfirmed(stamp, source);
                        }
                    });
        }
        return List.copyOf(missing.runs());
    }

    private void addConfirmed(StampRun stamp, StampMap source) {
        for (StampMap witness : sources.values()) {
            if (sources.size() == 1 || !witness.equals(source)) {
                for (StampRun there : witness.within(stamp.run())) {
                    if (there.timestamp().equals(stamp.timestamp())
                            && there.hole() == stamp.hole()) {
                        missing.putGreater(there.run(), there.timestamp(), there.hole());
                    }
                }
            }
        }
    }

    /** Whether some planned sector of this range has not been taken yet. */
    public boolean lacks(SectorRun range) {
        return missing.overlaps(range);
    }

    /** The request for the bytes of a range. */
    public RegisterRequest read(SectorRun range) {
        return new RegisterRequest.Read(question.chunk(), question.epoch(), range);
    }

    /** The parts of these values that have the planned timestamps. Each sector is taken once. */
    public List<ValueRun> take(List<ValueRun> values) {
        var taken = new ArrayList<ValueRun>();
        for (ValueRun value : values) {
            for (StampRun wanted : missing.within(value.run())) {
                if (wanted.timestamp().equals(value.timestamp())
                        && wanted.hole() == value.isHole()) {
                    taken.add(value.within(wanted.run()));
                    missing.remove(wanted.run());
                }
            }
        }
        return taken;
    }
}
