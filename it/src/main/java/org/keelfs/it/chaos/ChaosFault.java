package org.keelfs.it.chaos;

import java.io.IOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import org.keelfs.it.cluster.Background;
import org.keelfs.it.cluster.GrayFailure;

/**
 * The faults that a chaos run can inject. A fault begins when all chunks have all their replicas.
 * It leaves each chunk a majority of its replicas, and restarts the processes that it has killed.
 */
enum ChaosFault {
    KILL("a node is killed and started again") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            cluster.restart(choice.node());
        }
    },
    PAUSE("a node is paused for up to 8 s") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            int seconds = 1 + choice.random().nextInt(8);
            cluster.note("%s is paused for %d s".formatted(choice.node(), seconds));
            cluster.pause(choice.node(), Duration.ofSeconds(seconds));
        }
    },
    LOSE("a node stays away until its chunks are healed, and another node restarts") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            cluster.note(
                    choice.node() + " is killed, and comes back when its chunks are elsewhere");
            cluster.kill(List.of(choice.node()));
            cluster.awaitHealed();
            cluster.restart(choice.other());
            cluster.awaitHealed();
            cluster.start(List.of(choice.node()));
        }
    },
    WIPE("a node comes back with an empty disk") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) throws IOException {
            cluster.note(choice.node() + " loses its disk");
            int id = cluster.idOf(choice.node());
            cluster.kill(List.of(choice.node()));
            cluster.startEmpty(choice.node(), id);
        }
    },
    DRAIN("a node is drained, and another node restarts") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            cluster.note(choice.node() + " is drained");
            Background drain = cluster.beginDrain(choice.node());
            cluster.restart(choice.other());
            cluster.endDrain(choice.node(), drain);
        }
    },
    COPIES("the sources and targets of copies, and the metadata server, are killed in a drain") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            cluster.note(
                    choice.node()
                            + " is drained slowly, and all others are killed in turn:"
                            + " source and target of copies, and the server");
            cluster.admin("heal", "--rate", "1M");
            Background drain = cluster.beginDrain(choice.node());
            for (String node : ChaosCluster.NODES) {
                if (!node.equals(choice.node())) {
                    cluster.restart(node);
                }
            }
            cluster.restartMetadataServer();
            cluster.awaitNodes();
            cluster.admin("heal", "--rate", "64M");
            cluster.endDrain(choice.node(), drain);
        }
    },
    REPLACE("a node is replaced by another node, and comes back with an empty disk") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) throws IOException {
            cluster.note(
                    "%s is replaced by %s, and begins anew"
                            .formatted(choice.node(), choice.other()));
            int id = cluster.idOf(choice.node());
            cluster.admin("node", "replace", choice.node(), choice.other());
            cluster.kill(List.of(choice.node()));
            cluster.startEmpty(choice.node(), id);
        }
    },
    RACK("all nodes of a rack stay away until their chunks are healed") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            List<String> rack = ChaosCluster.rack(choice.random().nextInt(ChaosCluster.RACKS));
            cluster.note("a rack is lost for some time: " + String.join(" ", rack));
            cluster.kill(rack);
            cluster.awaitHealed();
            cluster.start(rack);
        }
    },
    SERVER("the metadata server is killed while the chunks of a lost node are healed") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            cluster.note(
                    "the metadata server is killed while the chunks of %s are healed"
                            .formatted(choice.node()));
            cluster.kill(List.of(choice.node()));
            cluster.runFor(Duration.ofSeconds(choice.random().nextInt(6)));
            cluster.restartMetadataServer();
            cluster.awaitHealed();
            cluster.start(List.of(choice.node()));
        }
    },

    REPLICAS("the volume goes to five replicas and back, and a node is killed each time") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            for (String replicas : List.of("5", "3")) {
                cluster.note("the volume changes to " + replicas + " replicas");
                var _ =
                        cluster.admin(
                                "volume",
                                "set",
                                "main",
                                "--replicas",
                                replicas,
                                "--yes",
                                "--no-wait");
                cluster.restart(choice.node());
                var _ =
                        cluster.await(
                                "the number of replicas has not changed",
                                status -> status.replication().isEmpty());
                cluster.awaitHealed();
            }
        }
    },

    FAILOVER("the leading metadata server is killed, and starts after the failover") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            cluster.killLeader(absence(choice));
        }
    },

    FREEZE("the leading metadata server is paused until after the failover") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            cluster.pauseLeader(absence(choice));
        }
    },

    ISOLATE("the leading metadata server is cut off until after the failover") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            cluster.cutOffLeader(absence(choice));
        }
    },

    CUT("a node is cut off for up to 20 s") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            int seconds = 1 + choice.random().nextInt(20);
            cluster.note("%s is cut off for %d s".formatted(choice.node(), seconds));
            cluster.cutOff(choice.node(), Duration.ofSeconds(seconds));
        }
    },

    SLEEP("a mount is paused for up to 30 s, and the other one runs du") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            cluster.pauseMount(
                    1 + choice.random().nextInt(ChaosCluster.MOUNTS),
                    Duration.ofSeconds(5 + choice.random().nextInt(26)));
        }
    },
    RESTART("a mount replaces its process, and the other one does so while a node is down") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            int first = 1 + choice.random().nextInt(ChaosCluster.MOUNTS);
            cluster.restartMount(first);
            cluster.note(choice.node() + " is killed");
            cluster.kill(List.of(choice.node()));
            cluster.restartMount(1 + first % ChaosCluster.MOUNTS);
            cluster.start(List.of(choice.node()));
        }
    },
    CRASH("the process of a mount is killed, and another one takes over") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            cluster.crashMount(1 + choice.random().nextInt(ChaosCluster.MOUNTS));
        }
    },
    UNPLUG("all mounts are cut off for up to 70 s, and miss a failover") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            cluster.cutOffMounts(Duration.ofSeconds(20 + choice.random().nextInt(51)));
        }
    },
    SLOW("the disk of a node is slow or hangs for up to 20 s") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            cluster.degrade(choice.node(), diskFailure(choice), degraded(choice));
        }
    },
    STALL("the disk of a metadata server is slow or hangs for up to 20 s") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            cluster.degrade(
                    cluster.anyMember(choice.random()), diskFailure(choice), degraded(choice));
        }
    },
    LOSSY("a node or a metadata server loses a third of its packets for up to 20 s") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            String part =
                    choice.random().nextBoolean()
                            ? choice.node()
                            : cluster.anyMember(choice.random());
            cluster.degrade(part, GrayFailure.PACKET_LOSS, degraded(choice));
        }
    },
    FILL("the disk of a node is full for 20 s, with or without its reserve") {
        @Override
        void inject(ChaosCluster cluster, Choice choice) {
            int freeMib = choice.random().nextBoolean() ? ChaosDisks.FULL_MIB : 200;
            cluster.note("the disk of %s has %d MiB left".formatted(choice.node(), freeMib));
            cluster.fill(choice.node(), freeMib, Duration.ofSeconds(20));
        }
    };

    /**
     * What the seed has chosen for one fault.
     *
     * @param node the storage node that fails
     * @param other a different storage node
     * @param random for all further choices
     */
    record Choice(String node, String other, Random random) {}

    private final String help;

    ChaosFault(String help) {
        this.help = help;
    }

    /** The name for {@code --faults}. */
    String label() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** The line for {@code --help}. */
    String help() {
        return help;
    }

    /** Whether the fault needs several metadata servers, which come with network namespaces. */
    boolean needsNamespaces() {
        return EnumSet.of(FAILOVER, FREEZE, ISOLATE, CUT, UNPLUG, STALL, LOSSY).contains(this);
    }

    private static GrayFailure diskFailure(Choice choice) {
        var all = List.copyOf(EnumSet.complementOf(EnumSet.of(GrayFailure.PACKET_LOSS)));
        return all.get(choice.random().nextInt(all.size()));
    }

    private static Duration degraded(Choice choice) {
        return Duration.ofSeconds(8 + choice.random().nextInt(13));
    }

    /** How long the old leader stays away after the failover. */
    private static Duration absence(Choice choice) {
        return Duration.ofSeconds(choice.random().nextInt(12));
    }

    /** Causes the fault and ends it. The caller then waits until the cluster is healed. */
    abstract void inject(ChaosCluster cluster, Choice choice) throws IOException;
}
