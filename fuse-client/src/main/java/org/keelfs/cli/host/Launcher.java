package org.keelfs.cli.host;

/** How processes of Keelfs are started, and recognized in the list of processes. */
public final class Launcher {
    /** The script that starts this program. */
    public static final String SCRIPT = System.getProperty("keelfs.launcher", "keelfs");

    /** The class that the script runs. */
    public static final String MAIN_CLASS = "org.keelfs.cli.Keelfs";

    private Launcher() {}
}
