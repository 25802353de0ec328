package org.keelfs.metadata.nodes;

import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.keelfs.metadata.nodes.NodeAdmission.Answer;
import org.keelfs.metadata.nodes.NodeAdmission.Known;
import org.keelfs.metadata.nodes.NodeAdmission.LastStart;
import org.keelfs.schema.NodeRow;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeRequest;

/**
 * Random sequences of starts, crashes, copies, restores, clones, swapped and emptied disks: whoever
 * votes as a node has everything that this node acknowledged, and a store that lost nothing keeps
 * its vote. Every write is told by a heartbeat, as a copy within one heartbeat is a known gap.
 */
class NodeAdmissionModelTest {
    private static final int SEEDS = 3_000;
    private static final int STEPS = 60;
    private static final int HOSTS = 3;

    /** Decisions that go wrong because they do not see something. */
    enum Blind {
        TO_THE_END_OF_THE_LOG(asked -> asked.setLogEnd(Long.MAX_VALUE)),
        TO_STARTS(asked -> asked),
        TO_LIVING_PROCESSES(asked -> asked),
        TO_EMPTY_DIRECTORIES(asked -> asked);

        final UnaryOperator<RegisterNodeRequest.Builder> change;

        Blind(UnaryOperator<RegisterNodeRequest.Builder> change) {
            this.change = change;
        }
    }

    /** What is in a directory. */
    private static final class Disk {
        final int store;
        final List<Long> starts = new ArrayList<>();
        final Set<Long> writes = new HashSet<>();
        long end;
        long endFound = -1;
        long registration;

        Disk(int store) {
            this.store = store;
        }

        Disk copy() {
            var copy = new Disk(store);
            copy.starts.addAll(starts);
            copy.writes.addAll(writes);
            copy.end = end;
            copy.endFound = endFound;
            copy.registration = registration;
            return copy;
        }
    }

    /** A host with its configuration, a disk, and perhaps a process. */
    private static final class Host {
        final String name;
        Disk disk;
        boolean runs;
        int node;

        Host(String name, Disk disk) {
            this.name = name;
            this.disk = disk;
        }
    }

    private static final class Model {
        final Random random;
        final @Nullable Blind blind;
        final List<Host> hosts = new ArrayList<>();
        final List<Disk> backups = new ArrayList<>();
        final TreeMap<Integer, NodeRow> rows = new TreeMap<>();
        final Map<Integer, Host> served = new HashMap<>();
        final Map<Integer, Integer> heardAt = new HashMap<>();

        /**
         * By node: each write, and the epoch in which the replica set of its chunk was committed.
         */
        final Map<Integer, Map<Long, Long>> acknowledged = new HashMap<>();

        final Map<Integer, Disk> current = new HashMap<>();
        int stores;
        int now;
        long numbers;

        Model(long seed, @Nullable Blind blind) {
            this.random = new Random(seed);
            this.blind = blind;
            for (int i = 1; i <= HOSTS; i++) {
                hosts.add(new Host("node" + (i % 2), new Disk(++stores)));
            }
        }

        /** What went wrong, or null. */
        @Nullable String run() {
            for (now = 0; now < STEPS; now++) {
                var host = hosts.get(random.nextInt(HOSTS));
                String wrong = host.runs ? live(host) : rest(host);
                if (wrong != null) {
                    return wrong + " at step " + now;
                }
            }
            return null;
        }

        private @Nullable String live(Host host) {
            switch (random.nextInt(6)) {
                case 0 -> host.runs = false;
                case 1 -> backups.add(host.disk.copy());
                default -> {
                    var row = rows.get(host.node);
                    if (row == null || row.lastStart() != host.disk.starts.getLast()) {
                        host.runs = false; // told to stop
                        return null;
                    }
                    host.disk.writes.add(++numbers);
                    host.disk.end++;
                    long since = 1 + random.nextLong(numbers);
                    acknowledged
                            .get(host.node)
                            .put(numbers, row.nonVoting().covers(since) ? numbers : since);
                    heardAt.put(host.node, now);
                    rows.put(host.node, row.withLogEnd(host.disk.end));
                }
            }
            return null;
        }

        private @Nullable String rest(Host host) {
            switch (random.nextInt(12)) {
                case 0 -> backups.add(host.disk.copy());
                case 1 -> host.disk = new Disk(++stores);
                case 2 -> {
                    if (!backups.isEmpty()) {
                        host.disk = backups.get(random.nextInt(backups.size())).copy();
                    }
                }
                case 3 -> {
                    var other = hosts.get(random.nextInt(HOSTS));
                    if (!other.runs) {
                        var disk = other.disk;
                        other.disk = host.disk;
                        host.disk = disk;
                    }
                }
                case 4 -> start(host); // without a metadata server
                default -> {
                    start(host);
                    return register(host);
                }
            }
            return null;
        }

        /** Recovery begins a new segment; what compaction writes makes the log longer. */
        private void start(Host host) {
            var disk = host.disk;
            disk.starts.add(++numbers);
            disk.endFound = disk.endFound < 0 ? disk.end : disk.endFound;
            disk.end = (disk.end / 100 + 1) * 100 + random.nextInt(3);
        }

        private @Nullable String register(Host host) {
            var disk = host.disk;
            var request =
                    RegisterNodeRequest.newBuilder()
                            .setName(host.name)
                            .setHost("h")
                            .setPort(1)
                            .setStoreIdentity(ByteString.copyFrom(new byte[] {(byte) disk.store}))
                            .addAllStarts(disk.starts)
                            .setLogEnd(disk.endFound)
                            .setRegistration(disk.registration)
                            .setChunks(disk.writes.size())
                            .setNewStore(random.nextInt(3) == 0 ? lastOf(host.name) : 0);
            if (blind != null) {
                request = blinded(blind, host, blind.change.apply(request));
            }
            var all = rows.values().stream().map(this::known).toList();
            long fresh = ++numbers;
            var answer = NodeAdmission.decide(all, host.name, request.build(), fresh, 0);
            if (!(answer instanceof Answer.Admitted(NodeRow row))) {
                return null;
            }
            int number = row.id().value();
            var needed = new HashMap<>(acknowledged.computeIfAbsent(number, _ -> new HashMap<>()));
            needed.values().removeIf(row.nonVoting()::covers);
            if (!disk.writes.containsAll(needed.keySet())) {
                return "node " + number + " votes without all that it acknowledged";
            }
            if (current.get(number) == disk
                    && !row.nonVoting().equals(rows.get(number).nonVoting())) {
                return "node " + number + " lost its vote for nothing";
            }

            var last = served.put(number, host);
            if (last != null && last != host && last.runs && last.node == number) {
                return "node " + number + " was taken from a running process";
            }
            rows.put(number, row);
            current.put(number, disk);
            heardAt.put(number, now);
            disk.starts.subList(0, disk.starts.size() - 1).clear();
            disk.endFound = -1;
            disk.registration = row.registration();
            host.node = number;
            host.runs = true;
            return null;
        }

        private RegisterNodeRequest.Builder blinded(
                Blind what, Host host, RegisterNodeRequest.Builder request) {
            int last = lastOf(host.name);
            var row = rows.get(last);
            if (what == Blind.TO_EMPTY_DIRECTORIES && row != null && host.disk.writes.isEmpty()) {
                request.setStoreIdentity(ByteString.copyFrom(row.storeIdentity()))
                        .setLogEnd(Long.MAX_VALUE);
            }
            if (what == Blind.TO_STARTS || what == Blind.TO_EMPTY_DIRECTORIES) {
                var own = request.getStarts(request.getStartsCount() - 1);
                rows.values().forEach(each -> request.addStarts(each.lastStart()));
                request.addStarts(own);
            }
            return request;
        }

        private int lastOf(String name) {
            return rows.values().stream()
                    .filter(row -> row.name().equals(name))
                    .mapToInt(row -> row.id().value())
                    .max()
                    .orElse(0);
        }

        private Known known(NodeRow row) {
            int number = row.id().value();
            var last = served.get(number);
            boolean runs = last != null && last.runs && last.node == number;
            boolean heard = now - heardAt.getOrDefault(number, 0) < 5;
            if (blind == Blind.TO_LIVING_PROCESSES) {
                return new Known(row, LastStart.SILENT, 0);
            }
            return new Known(
                    row, runs ? LastStart.ANSWERS : heard ? LastStart.HEARD : LastStart.SILENT, 0);
        }
    }

    private static @Nullable String firstFailure(@Nullable Blind blind) {
        for (long seed = 1; seed <= SEEDS; seed++) {
            String wrong = new Model(seed, blind).run();
            if (wrong != null) {
                return "seed " + seed + ": " + wrong;
            }
        }
        return null;
    }

    @Test
    void whoVotesHasAllThatTheNodeAcknowledged() {
        assertNull(firstFailure(null));
    }

    @ParameterizedTest
    @EnumSource(Blind.class)
    void aDecisionThatIsBlindIsCaught(Blind blind) {
        assertNotNull(firstFailure(blind));
    }
}
