package org.keelfs.it.cluster;

import java.nio.file.OpenOption;

/** O_DIRECT for {@link java.nio.channels.FileChannel}. */
public final class DirectIo {
    private DirectIo() {}

    /**
     * Returns the O_DIRECT option. It is looked up by name because javac warns about its class,
     * although every JDK has it.
     */
    public static OpenOption option() {
        try {
            Class<?> options = Class.forName("com.sun.nio.file.ExtendedOpenOption");
            for (Object option : options.getEnumConstants()) {
                if (option instanceof OpenOption open && option.toString().equals("DIRECT")) {
                    return open;
                }
            }
        } catch (ClassNotFoundException e) {
            throw new IllegalStateException("this JDK has no direct I/O", e);
        }
        throw new IllegalStateException("this JDK has no direct I/O");
    }
}
