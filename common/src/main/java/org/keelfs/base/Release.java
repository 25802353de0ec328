package org.keelfs.base;

import java.lang.module.ModuleDescriptor;

/** The version of this program. */
public final class Release {
    public static final String VERSION = "0.3.0-SNAPSHOT";

    /** The first release. Its servers send no version. */
    public static final String FIRST = "0.1.0";

    private Release() {}

    /** The version that a server has sent. Release 0.1.0 sends none. */
    public static String reported(String version) {
        return version.isEmpty() ? FIRST : version;
    }

    /** Whether this is a version, and earlier than that of this program. */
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
