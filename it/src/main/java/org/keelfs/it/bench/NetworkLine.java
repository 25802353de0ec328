package org.keelfs.it.bench;

import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.keelfs.it.cluster.LineShape;

/**
 * A network link that {@link NetworkBench} measures, with the mounts that use it.
 *
 * @param name for {@code scripts/bench --network --only}
 * @param mounts each is one row of the table
 */
record NetworkLine(String name, String title, LineShape shape, List<MountVariant> mounts) {
    /** The default of Linux. Each mount names its algorithm, because hosts differ. */
    private static final String CUBIC = "cubic";

    /**
     * The settings of a mount.
     *
     * @param congestionControl of its TCP connections
     */
    record MountVariant(String transport, String congestionControl, String relay) {
        String options() {
            return "relay=" + relay + (isTcp() ? "" : ",transport=" + transport);
        }

        /** The columns "transport" and "relay". */
        String cells() {
            String name = isTcp() ? transport + ", " + congestionControl : transport;
            return name.toUpperCase(Locale.ROOT) + " | " + relay;
        }

        private boolean isTcp() {
            return transport.equals("tcp");
        }
    }

    /**
     * Returns the links from slow to fast, because {@code relay=auto} detects a faster link at
     * once, but a slower one only after seconds.
     */
    static List<NetworkLine> all() {
        List<MountVariant> tcp = variants("tcp", CUBIC, "off", "on", "auto");
        List<MountVariant> both = concat(tcp, variants("quic", CUBIC, "off", "auto"));
        return List.of(
                new NetworkLine(
                        "lossy",
                        "100 Mbit/s, 20 ms, 2 % loss",
                        new LineShape(100, 20, 2),
                        concat(both, variants("tcp", "bbr", "off", "auto"))),
                new NetworkLine("100mbit", "100 Mbit/s", LineShape.rate(100), both),
                new NetworkLine("200mbit", "200 Mbit/s", LineShape.rate(200), tcp),
                new NetworkLine("1gbit", "1 Gbit/s", LineShape.rate(1000), both),
                new NetworkLine("unlimited", "no limit", LineShape.UNLIMITED, tcp));
    }

    private static List<MountVariant> variants(
            String transport, String congestionControl, String... relays) {
        return Stream.of(relays)
                .map(relay -> new MountVariant(transport, congestionControl, relay))
                .toList();
    }

    private static List<MountVariant> concat(List<MountVariant> first, List<MountVariant> second) {
        return Stream.concat(first.stream(), second.stream()).toList();
    }

    /**
     * Returns a throughput as a percentage of the link's rate, or an empty string if the link is
     * unlimited.
     */
    String share(double mibPerSecond) {
        int rate = shape.megabitsPerSecond();
        return rate == 0 || Double.isNaN(mibPerSecond)
                ? ""
                : Math.round(100 * mibPerSecond * (8 << 20) / (rate * 1e6)) + " %";
    }

    /**
     * Returns how long the link must be idle before a write is known to have reached all replicas.
     * Under packet loss, TCP pauses for its retransmission timeouts.
     */
    Duration quiet() {
        return Duration.ofMillis(shape.lossPercent() > 0 ? 1000 : 200);
    }
}
