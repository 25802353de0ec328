package org.keelfs.process;

/** The version of this program. */
public final class Release {
    public static final String VERSION = "0.2.0-SNAPSHOT";

    private Release() {}
}
