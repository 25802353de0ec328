package org.keelfs.model;

/** Linux capabilities that matter to the file system, with the numbers of capabilities(7). */
public enum LinuxCapability {
    CHOWN(0),
    DAC_OVERRIDE(1),
    DAC_READ_SEARCH(2),
    FOWNER(3),
    FSETID(4),
    LINUX_IMMUTABLE(9),
    SYS_ADMIN(21),
    MKNOD(27),
    SETFCAP(31);

    private final long bit;

    LinuxCapability(int number) {
        this.bit = 1L << number;
    }

    /** The bit of this capability in a set, for example in CapEff of /proc/PID/status. */
    public long bit() {
        return bit;
    }
}
