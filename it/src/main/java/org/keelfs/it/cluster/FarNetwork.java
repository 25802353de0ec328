package org.keelfs.it.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * A separate network for the processes of a distant host, behind a router that can drop packets.
 * Needs root, iproute2 and util-linux. Used by one thread at a time.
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

    private final int number;
    private final String name;
    private final Thread atExit = new Thread(this::takeAway, "far-network-at-exit");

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
        run("""
                        ip netns add $router
                        ip link add $name type veth peer name inner netns $router
                        ip -n $router link add outer type veth peer name net netns $name
                        ip addr add $net.1/25 dev $name
                        ip link set dev $name up
                        ip -n $router addr add $net.126/25 dev inner
                        ip -n $router link set dev inner up
                        ip -n $router addr add $net.129/25 dev outer
                        ip -n $router link set dev outer up
                        ip -n $name addr add $net.130/25 dev net
                        ip -n $name link set dev net up
                        ip -n $name link set dev lo up
                        ip -n $name route add default via $net.129
                        ip route add $net.128/25 via $net.126
                        # A /proc of its own, as containers may show one that cannot be written. With rp_filter a
                        # route that swallows packets swallows those of the other direction as well.
                        nsenter --net=/var/run/netns/$router unshare --mount sh -ec '
                            mount -t proc proc /proc
                            echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter
                            echo 1 >/proc/sys/net/ipv4/ip_forward'
                        """
                        .replace("$router", router())
                        .replace("$name", name)
                        .replace("$net", "198.18." + number))
                .orThrow();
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

    /** First words of a command that runs on the far side. Files and mounts are the same there. */
    public List<String> enter() {
        // "ip netns exec" would not do: its mounts are invisible to others.
        return List.of("nsenter", "--net=/var/run/netns/" + name);
    }

    /** Takes down the far side's link. */
    public void cut() {
        run("ip -n " + router() + " link set dev outer down").orThrow();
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

    /** Limits both directions of the far side's line. {@link #reconnect} does not undo this. */
    public void narrow(int megabitsPerSecond) {
        String limit = " root tbf rate " + megabitsPerSecond + "mbit burst 64k latency 100ms\n";
        run("tc -n %s qdisc replace dev net%s tc -n %s qdisc replace dev outer%s"
                        .formatted(name, limit, router(), limit))
                .orThrow();
    }

    /** Bytes that the far side has sent and received, with all headers. */
    public long bytesOnLine() {
        String sum =
                "ip netns exec %s awk '/net:/ { print $2 + $10 }' /proc/net/dev".formatted(name);
        return Long.parseLong(run(sum).orThrow().strip());
    }

    /** Restores all links and full speed. */
    public void reconnect() {
        run("""
                        ip -n $router route flush type blackhole
                        ip -n $router link set dev outer up
                        tc -n $router qdisc del dev inner root 2>/dev/null || true
                        """
                        .replace("$router", router()))
                .orThrow();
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
        // The other ends of both links disappear with the first two.
        run(
                "ip link del %s; ip -n %s link del outer; ip netns del %s; ip netns del %s"
                        .formatted(name, router(), router(), name)
                        .replace("; ", " || true; ")
                        .concat(" || true"));
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
