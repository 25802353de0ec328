package org.keelfs.it.system.host;

import static org.keelfs.it.system.host.VirtualTime.US;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The network between the hosts. It behaves as TCP does: a connection delivers its bytes in order,
 * a partition delays them until it is over, and only a reset or the end of a process loses them.
 * All hosts share one address, so a port number identifies a server.
 */
public final class VirtualNetwork {
    private final SeededScheduler scheduler;
    private final Map<Integer, VirtualPort> ports = new TreeMap<>();
    private final Map<Integer, VirtualHost> hosts = new TreeMap<>();
    private final List<VirtualSocket> sockets = new ArrayList<>();
    private final List<BiPredicate<VirtualHost, VirtualHost>> partitions = new ArrayList<>();
    private final List<VirtualHost> lossy = new ArrayList<>();

    private long typicalDelayNs = 100 * US;
    private int channelCount;
    private boolean resetsNewConnections;

    VirtualNetwork(SeededScheduler scheduler) {
        this.scheduler = scheduler;
    }

    /** Sets the one-way delay. One packet in 50 takes up to 30 times as long. */
    public void setTypicalDelay(long delayNs) {
        typicalDelayNs = delayNs;
    }

    /**
     * Drops the packets for which the predicate of sender and receiver holds.
     *
     * @return the action that ends the partition
     */
    public Runnable partition(BiPredicate<VirtualHost, VirtualHost> drops) {
        partitions.add(drops);
        return () -> partitions.remove(drops);
    }

    /**
     * Loses one in ten packets from and to a host. TCP turns each loss into a delay.
     *
     * @return the action that ends the losses
     */
    public Runnable losePackets(VirtualHost host) {
        lossy.add(host);
        return () -> lossy.remove(host);
    }

    /** Resets a random connection of the matching hosts, and describes it. */
    public String resetConnection(SplittableRandom random, Predicate<VirtualHost> of) {
        List<VirtualSocket> candidates =
                sockets.stream().filter(each -> each.isActive() && of.test(each.host())).toList();
        return candidates.isEmpty()
                ? "no connection"
                : candidates.get(random.nextInt(candidates.size())).reset();
    }

    /**
     * Resets about half of all new connections within their first few round trips.
     *
     * @return the action that ends this
     */
    public Runnable resetNewConnections() {
        resetsNewConnections = true;
        return () -> resetsNewConnections = false;
    }

    void add(VirtualSocket socket) {
        sockets.add(socket);
        SplittableRandom random = scheduler.random();
        if (resetsNewConnections && random.nextInt(3) == 0) {
            after(
                    VirtualTime.between(random, 3 * typicalDelayNs, 20 * typicalDelayNs),
                    () -> {
                        if (socket.isActive()) {
                            var _ = socket.reset();
                        }
                    });
        }
    }

    boolean drops(VirtualHost from, VirtualHost to) {
        for (var partition : partitions) {
            if (!from.equals(to) && partition.test(from, to)) {
                return true;
            }
        }
        return false;
    }

    long delayNs() {
        SplittableRandom random = scheduler.random();
        int factor = random.nextInt(50) == 0 ? 30 : 2;
        return VirtualTime.between(random, typicalDelayNs / 2, typicalDelayNs * factor);
    }

    /** Whether a packet is lost, and has to wait for TCP's retransmission. */
    boolean loses(VirtualHost from, VirtualHost to) {
        return drops(from, to)
                || ((lossy.contains(from) || lossy.contains(to))
                        && scheduler.random().nextInt(10) == 0);
    }

    void after(long delayNs, Runnable task) {
        scheduler.after(delayNs, task);
    }

    /** The processes that listen on a port. */
    List<VirtualProcess> servers() {
        return ports.values().stream().map(VirtualPort::process).distinct().toList();
    }

    int nextChannelNumber() {
        return ++channelCount;
    }

    /** Returns false if the port is in use. */
    boolean bind(int number, VirtualPort port) {
        hosts.put(number, port.process().host());
        return ports.putIfAbsent(number, port) == null;
    }

    void unbind(VirtualPort port) {
        ports.values().remove(port);
    }

    /**
     * The host that last listened on a port. If that host is unreachable, connection attempts are
     * not refused.
     */
    @Nullable VirtualHost hostOf(int port) {
        return hosts.get(port);
    }

    @Nullable VirtualPort port(int number) {
        return ports.get(number);
    }

    List<VirtualSocket> sockets() {
        return sockets;
    }

    void onKilled(VirtualProcess process) {
        ports.values().removeIf(port -> port.process().equals(process));
        for (VirtualSocket socket : List.copyOf(sockets)) {
            if (socket.process().equals(process)) {
                socket.doClose();
            }
        }
    }
}
