package org.keelfs.base;

import java.lang.module.ModuleDescriptor;
import org.jspecify.annotations.Nullable;

/** The version of this program. */
public final class Release {
    public static final String VERSION = "0.4.0-SNAPSHOT";

    /** Part of each message which says that a server has to be upgraded before this process. */
    public static final String UPGRADE_FIRST = "and must first be upgraded to";

    private Release() {}

    /** Whether a message says that a server has to be upgraded before this process. */
    public static boolean awaitsUpgrade(@Nullable String message) {
        return message != null && message.contains(UPGRADE_FIRST);
    }

    /** Returns whether the text is a valid version that is older than this build. */
    public static boolean isOlder(String version) {
        return isOlder(version, VERSION);
    }

    /** Returns whether both texts are valid versions, and the first is the older one. */
    public static boolean isOlder(String version, String than) {
        try {
            return ModuleDescriptor.Version.parse(version)
                            .compareTo(ModuleDescriptor.Version.parse(than))
                    < 0;
        } catch (IllegalArgumentException _) {
            return false;
        }
    }
}
