package org.keelfs.base;

import java.lang.module.ModuleDescriptor;

/** The version of this program. */
public final class Release {
    public static final String VERSION = "0.4.0-SNAPSHOT";

    private Release() {}

    /** Returns whether the text is a valid version that is older than this build. */
    public static boolean isOlder(String version) {
        try {
            return ModuleDescriptor.Version.parse(version)
                            .compareTo(ModuleDescriptor.Version.parse(VERSION))
                    < 0;
        } catch (IllegalArgumentException _) {
            return false;
        }
    }
}
