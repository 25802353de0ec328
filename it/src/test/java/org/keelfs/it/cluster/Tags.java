package org.keelfs.it.cluster;

/** The JUnit tags that {@code scripts/test} knows (docs/TESTING.md). */
public final class Tags {
    /**
     * The part of {@code --all} that CI adds to the quick tier. A test of a class with this tag
     * belongs to another part if it has that part's tag.
     */
    public static final String EXTENDED = "extended";

    /**
     * A test of the part {@link #EXTENDED} that measures time, or counts what timers batch. No
     * other test runs beside it.
     */
    public static final String ALONE = "alone";

    /** The part of {@code --all} for the packages, the training of the JVMs, and upgrades. */
    public static final String PACKAGE = "package";

    /** The part of {@code --all} for {@code scripts/chaos}. */
    public static final String CHAOS = "chaos";

    /** The part of {@code --all} for mounts that are broken on purpose, and long simulations. */
    public static final String VARIANTS = "variants";

    /** The part of {@code --all} for faults that need many restarts or long timeouts. */
    public static final String FAULTS = "faults";

    /** The part of {@code --all} for large workloads. */
    public static final String WORKLOADS = "workloads";

    /**
     * The part of {@code --all} for tests that start dozens of commands, each of which is a JVM.
     */
    public static final String COMMANDS = "commands";

    /** The part of {@code --all} for long histories. */
    public static final String HISTORIES = "histories";

    /** The part of {@code --all} for the Helm chart and the CSI driver with real kubelets. */
    public static final String KUBERNETES = "kubernetes";

    private Tags() {}
}
