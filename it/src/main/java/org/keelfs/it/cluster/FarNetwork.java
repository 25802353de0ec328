package org.keelfs.it.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.awaitility.Awaitility;

/**
 * A separate network for the processes of a distant host, behind a router that can drop packets.
 * The far host has a name of its own. Needs root, iproute2 and util-linux. Used by one thread at a
 * time.
 *
 * <pre>
 *   this host                      router (namespace)                       far (namespace)
 *   servers at .1 to .125  --veth--  .126 inner | outer .129  --veth--  .130  processes of enter()
 * </pre>
 *
 * <p>All addresses are in one 198.18.N.0/24, from the range that RFC 2544 reserves for tests. N is
 * part of the names of both namespaces, so the kernel keeps two runs from taking the same number.
 */
public final class FarNetwork implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofSeconds(20);

    /** Networks of /24 in 198.18.0.0/16. */
    private static final int NETWORKS = 256;

    /** The last address of this host's half; the router has it. */
    private static final int ROUTER = 126;

    private static final String PREFIX = "keelfs-";

    private static final Path ROOT = Path.of("/");

    /** Only the processes of wirefilter run in the router. */
    private static final String REMOVE_LINE =
            """
            ip -n $router link del outer || true
            ip -n $name link del net || true
            kill -KILL $(ip netns pids $router) || true
            """;

    private static final Duration QUIET_TIMEOUT = Duration.ofSeconds(150);

    /** A link that is not idle carries more bytes in each interval of {@link #awaitQuiet}. */
    private static final long QUIET_BYTES_MAX = 20_000;

    private final int number;
    private final String name;
    private final Thread atExit = new Thread(this::takeAway, "far-network-at-exit");
    private boolean hasWirefilter;

    private FarNetwork(int number) {
        this.number = number;
        this.name = name(number);
    }

    /** Makes a network with all links up. */
    public static FarNetwork make() throws IOException {
        FarNetwork network = new FarNetwork(reserve(PREFIX));
        Runtime.getRuntime().addShutdownHook(network.atExit);
        try {
            network.connect();
        } catch (Throwable e) {
            network.close();
            throw e;
        }
        return network;
    }

    private static String name(int number) {
        return PREFIX + number;
    }

    /**
     * Makes a network namespace of this prefix and the first free number, below 256.
     *
     * @return the number
     */
    static int reserve(String prefix) throws IOException {
        if (!Files.getOwner(Path.of("/proc/self")).getName().equals("root")) {
            throw new IllegalStateException(
                    "only root can make network namespaces: run this test as root");
        }
        var said = new ArrayList<Shell.Result>();
        // Runs that begin together start with different numbers.
        int start = (int) (ProcessHandle.current().pid() % NETWORKS);
        for (int i = 0; i < NETWORKS; i++) {
            int number = (start + i) % NETWORKS;
            Shell.Result made = run("ip netns add " + prefix + number);
            if (made.exitCode() == 0) {
                return number;
            }
            said.add(made);
            if (!made.errors().contains("File exists")) {
                break;
            }
        }
        throw new AssertionError("cannot make a network namespace: " + said.getLast());
    }

    private void connect() {
        configure(
                """
                ip netns add $router
                ip link add $name type veth peer name inner netns $router
                ip addr add $net.1/25 dev $name
                ip link set dev $name up
                ip -n $router addr add $net.126/25 dev inner
                ip -n $router link set dev inner up
                ip -n $name link set dev lo up
                ip route add $net.128/25 via $net.126
                # A /proc of its own, as containers may show one that cannot be written. With rp_filter a
                # route that swallows packets swallows those of the other direction as well.
                nsenter --net=/var/run/netns/$router unshare --mount sh -ec '
                    mount -t proc proc /proc
                    echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter
                    echo 1 >/proc/sys/net/ipv4/ip_forward'
                """);
        layLine(LineShape.UNLIMITED);
    }

    /** Makes the link between the router and the far side. */
    private void layLine(LineShape shape) {
        hasWirefilter = shape.needsWirefilter();
        if (hasWirefilter) {
            // Many kernels lack netem. A tap device has no offloads, so each loss is one packet.
            configure(
                    """
                    ip -n $router tuntap add outer mode tap
                    ip -n $router tuntap add net mode tap
                    nsenter --net=/var/run/netns/$router dpipe vde_plug tap://outer \\
                        = wirefilter -d %s -l %d = vde_plug tap://net &
                    for tap in outer net; do
                        ip -n $router link set dev $tap up
                        until [[ $(ip -n $router link show dev $tap) == *LOWER_UP* ]]; do kill -0 $!; sleep 0.02; done
                    done
                    ip -n $router link set dev net netns $name
                    """
                            .formatted(shape.roundTripMs() / 2.0, shape.lossPercent()));
        } else {
            configure("ip -n $router link add outer type veth peer name net netns $name");
        }
        configure(
                """
                ip -n $router addr add $net.129/25 dev outer
                ip -n $router link set dev outer up
                ip -n $name addr add $net.130/25 dev net
                ip -n $name link set dev net up
                ip -n $name route add default via $net.129
                """);
    }

    private String configure(String script) {
        return run(withNames(script)).orThrow();
    }

    private String withNames(String script) {
        return script.replace("$router", router())
                .replace("$name", name)
                .replace("$net", "198.18." + number);
    }

    private String router() {
        return name + "-router";
    }

    /**
     * An address of this host that the far side can reach.
     *
     * @param host from 1 to 125
     */
    public String address(int host) {
        if (host < 1 || host >= ROUTER) {
            throw new IllegalArgumentException("no host " + host);
        }
        String address = "198.18." + number + "." + host;
        if (host > 1) {
            run("ip addr replace " + address + "/25 dev " + name).orThrow();
        }
        return address;
    }

    /**
     * Returns the command prefix that runs a command on the far side, which sees the same files and
     * mounts.
     */
    public List<String> enter() {
        return enter(name, "far");
    }

    static List<String> enter(String namespace, String hostname) {
        // "ip netns exec" would not do: its mounts are invisible to others.
        return List.of(
                "nsenter",
                "--net=/var/run/netns/" + namespace,
                "unshare",
                "--uts",
                "sh",
                "-c",
                "hostname " + hostname + " && exec \"$@\"",
                "sh");
    }

    /** The far side loses its address and gets another one, until the next {@link #shape}. */
    public void changeAddress() {
        configure(
                """
                ip -n $name addr del $net.130/25 dev net
                ip -n $name addr add $net.131/25 dev net
                ip -n $name route replace default via $net.129
                """);
    }

    /** The router silently drops the datagrams to one UDP port. */
    public void blockUdp(int port) {
        configure("ip -n $router rule add ipproto udp dport " + port + " blackhole");
    }

    /** Takes down the far side's link. */
    public void cut() {
        run(linkCommand() + " down").orThrow();
    }

    /** For scripts: with "down" or "up" appended, this command cuts or restores the link. */
    public String linkCommand() {
        return "ip -n " + router() + " link set dev outer";
    }

    /** The router silently drops every packet from and to one address of this host. */
    public void dropPackets(String address) {
        run("ip -n " + router() + " route replace blackhole " + address + "/32").orThrow();
    }

    /** Limits how fast the far side sends, except to one address of this host. */
    public void slow(int megabitsPerSecond, String exception) {
        run("""
                        tc="tc -n $router"
                        $tc qdisc replace dev inner root handle 1: htb default 1
                        $tc class add dev inner parent 1: classid 1:1 htb rate $slowmbit
                        $tc class add dev inner parent 1: classid 1:2 htb rate 1gbit
                        $tc filter add dev inner parent 1: protocol ip u32 match ip dst $exception/32 flowid 1:2
                        """
                        .replace("$router", router())
                        .replace("$slow", Integer.toString(megabitsPerSecond))
                        .replace("$exception", exception))
                .orThrow();
    }

    /**
     * Changes the rate, delay and loss of the far side's link. Connections survive, and {@link
     * #reconnect} does not undo the change. The servers still reach each other at full speed. Delay
     * or loss requires the packages vde-wirefilter and vdeplug, and resets the counters.
     */
    public void shape(LineShape shape) {
        if (hasWirefilter || shape.needsWirefilter()) {
            configure(REMOVE_LINE);
            layLine(shape);
        }
        int rate = shape.megabitsPerSecond();
        // The bucket holds 10 ms, so a late timer costs no throughput.
        String change =
                rate == 0
                        ? "replace dev %s root pfifo"
                        : "replace dev %s root tbf rate "
                                + rate
                                + "mbit latency 100ms burst "
                                + Math.max(64 << 10, rate * 1250);
        configure("tc -n $name qdisc " + change.formatted("net"));
        configure("tc -n $router qdisc " + change.formatted("outer"));
    }

    /**
     * Chooses the congestion control of new TCP connections over the line, at both ends. A {@link
     * #shape} that restarts the counters undoes this.
     *
     * @return false if the kernel does not have this algorithm
     */
    public boolean useCongestionControl(String algorithm) {
        return run(withNames(
                                """
                                ip -n $name route replace default via $net.129 congctl %1$s
                                ip route replace $net.128/25 via $net.126 congctl %1$s
                                """
                                        .formatted(algorithm)))
                        .exitCode()
                == 0;
    }

    /** Bytes that the far side has sent, with headers. Offloaded segments share one header. */
    public long bytesSent() {
        return counter("$10");
    }

    /** Bytes that the far side has sent and received. */
    public long bytesOnLine() {
        return counter("$2 + $10");
    }

    private long counter(String columns) {
        return Long.parseLong(
                configure(
                        "nsenter --net=/var/run/netns/$name awk '/ net:/ { printf \"%.0f\", "
                                + columns
                                + " }' /proc/net/dev"));
    }

    /**
     * Waits until the link is almost idle for one interval. The third replica of a write may lag
     * behind the majority.
     */
    public void awaitQuiet(Duration interval) {
        var last = new AtomicLong(bytesOnLine());
        Awaitility.await("an idle line")
                .pollInSameThread()
                .atMost(QUIET_TIMEOUT)
                .pollInterval(interval)
                .until(
                        () -> {
                            long now = bytesOnLine();
                            return now - last.getAndSet(now) < QUIET_BYTES_MAX;
                        });
    }

    /** Restores all links and full speed. */
    public void reconnect() {
        configure(
                """
                ip -n $router route flush type blackhole
                ip -n $router link set dev outer up
                tc -n $router qdisc del dev inner root 2>/dev/null || true
                """);
    }

    private static Shell.Result run(String script) {
        return Shell.bash(ROOT, Map.of(), script, TIMEOUT);
    }

    /** Removes the network. Processes that still run there have no link any more. */
    @Override
    public void close() {
        takeAway();
        Runtime.getRuntime().removeShutdownHook(atExit);
    }

    private void takeAway() {
        boolean interrupted = Thread.interrupted();
        run(
                withNames(
                        REMOVE_LINE
                                + "ip link del $name || true; ip netns del $router || true; ip netns del $name"));
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
