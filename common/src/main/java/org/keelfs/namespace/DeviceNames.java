package org.keelfs.namespace;

import java.util.regex.Pattern;

/**
 * The naming rules for block devices. The block devices of a volume are the regular files with a
 * valid name in {@link #DIRECTORY}.
 */
public final class DeviceNames {
    /** Name of their directory, in the root of the volume. */
    public static final String DIRECTORY = "block-devices";

    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,63}");

    private DeviceNames() {}

    /** Whether a file of this name can be a device. */
    public static boolean isName(String name) {
        return NAME.matcher(name).matches();
    }
}
