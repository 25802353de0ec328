package org.keelfs.it.cluster;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * Simulates several hosts on one switch with network namespaces. Each has its own host name,
 * address and ports, but all share the files of this host. Needs root, iproute2 and util-linux.
 * Used by one thread at a time.
 *
 * <p>Host K is at 198.19.N.K, from the range that RFC 2544 reserves for tests. N is part of the
 * names of the network namespaces, so two runs never take the same number.
 */
public final class HostNamespaces implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final String PREFIX = "keelfs-room-";
    private static final Path ROOT = Path.of("/");

    /** The last part of the address that the processes outside of the namespaces have. */
    static final int OUTSIDE = 254;

    private final int number;
    private final int count;
    private final Thread atExit = new Thread(this::takeAway, "host-room-at-exit");

    private HostNamespaces(int number, int count) {
        this.number = number;
        this.count = count;
    }

    /** Makes the hosts, with all links up. */
    public static HostNamespaces make(int count) throws IOException {
        HostNamespaces made = new HostNamespaces(FarNetwork.reserve(PREFIX), count);
        Runtime.getRuntime().addShutdownHook(made.atExit);
        try {
            made.connect();
        } catch (Throwable e) {
            made.close();
            throw e;
        }
        return made;
    }

    private void connect() {
        run("""
                        ip -n $room link add switch type bridge
                        ip -n $room link set dev switch up
                        for ((i = 1; i <= $count; i++)); do
                            ip netns add $room-$i
                            ip -n $room link add port$i type veth peer name lan netns $room-$i
                            ip -n $room link set dev port$i master switch up
                            ip -n $room-$i addr add 198.19.$number.$i/24 dev lan
                            ip -n $room-$i link set dev lan up
                            ip -n $room-$i link set dev lo up
                        done
                        """
                        .replace("$room", PREFIX + number)
                        .replace("$number", Integer.toString(number))
                        .replace("$count", Integer.toString(count)))
                .orThrow();
    }

    /** Returns the command prefix that runs a command on a host. Hosts are numbered from 1. */
    public List<String> enter(int host) {
        return FarNetwork.enter(PREFIX + number + "-" + host, "host" + host);
    }

    /** The address of a host, from 1. */
    String addressOf(int host) {
        return "198.19." + number + "." + host;
    }

    /** Connects the processes outside of the namespaces to the switch. */
    void connectOutside() {
        run("""
                        ip link add $link type veth peer name $port netns $room
                        ip -n $room link set dev $port master switch up
                        ip addr add $address/24 dev $link
                        ip link set dev $link up
                        """
                        .replace("$link", PREFIX + number)
                        .replace("$room", PREFIX + number)
                        .replace("$port", "port" + OUTSIDE)
                        .replace("$address", addressOf(OUTSIDE)))
                .orThrow();
    }

    /** While a host is cut off, the switch silently drops all its packets. */
    void setCutOff(int host, boolean cutOff) {
        String state = cutOff ? "nomaster" : "master switch";
        run("ip -n %s%d link set dev port%d %s".formatted(PREFIX, number, host, state)).orThrow();
    }

    /** Sets whether the switch drops a third of the packets from and to a host. */
    void setLossy(int host, boolean lossy) {
        String rules =
                !lossy
                        ? "delete table bridge loss$host"
                        : """
        add table bridge loss$host
        add chain bridge loss$host lose { type filter hook forward priority 0; }
        add rule bridge loss$host lose iifname port$host numgen random mod 3 0 drop
        add rule bridge loss$host lose oifname port$host numgen random mod 3 0 drop
        """;
        run("nsenter --net=/var/run/netns/%s%d nft '%s'"
                        .formatted(PREFIX, number, rules.replace("$host", "" + host)))
                .orThrow();
    }

    private static Shell.Result run(String script) {
        return Shell.bash(ROOT, Map.of(), script, TIMEOUT);
    }

    /** Removes the network. Processes that still run there have no link any more. */
    @Override
    public void close() {
        takeAway();
        try {
            Runtime.getRuntime().removeShutdownHook(atExit);
        } catch (IllegalStateException _) {
            // The JVM is shutting down, and the hook is already running.
        }
    }

    private void takeAway() {
        boolean interrupted = Thread.interrupted();
        // The kernel removes the links of a namespace late, and the next run may take this name.
        run("ip link del " + PREFIX + number + " || true");
        run(
                "for ((i = 1; i <= %d; i++)); do ip netns del keelfs-room-%d-$i || true; done; ip netns del keelfs-room-%d || true"
                        .formatted(count, number, number));
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
