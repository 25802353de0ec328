package org.keelfs.namespace;

/** Names for the permission bits of st_mode and the masks of access(2). */
public final class Modes {
    public static final int SETUID = 04000;
    public static final int SETGID = 02000;
    static final int STICKY = 01000;
    public static final int GROUP_EXECUTE = 0010;
    public static final int ALL = 07777;
    static final int PERMISSIONS = 0777;

    /** R_OK. */
    public static final int READ = 4;

    /** W_OK. */
    public static final int WRITE = 2;

    /** X_OK. For a directory, this is the search permission. */
    public static final int EXECUTE = 1;

    private Modes() {}
}
