package org.keelfs.client.names;

import java.util.Objects;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.crypto.MasterKey;
import org.keelfs.crypto.NameCipher;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Translates between the names that applications see in a private volume and the encrypted names
 * that the server stores. Thread-safe.
 *
 * <p>An entry that cannot be decrypted was created by fsck or by a malicious server. It is shown as
 * {@value #UNVERIFIED} followed by its readdir cookie, so that the server cannot choose a name that
 * an application sees, and the user can still rename or remove the entry.
 */
public final class EntryNames {
    static final String UNVERIFIED = ".keelfs-unverified-";

    /** A name that is as long as the longest substitute. */
    static final Name LONGEST_SUBSTITUTE = substitute(Long.MAX_VALUE);

    private static final Pattern SUBSTITUTE =
            Pattern.compile(Pattern.quote(UNVERIFIED) + "([1-9][0-9]{0,17})");
    private static final Name DOT = Name.of(".");
    private static final Name DOT_DOT = Name.of("..");

    /** The cookie of "..", the second entry of each listing. */
    private static final long DOT_DOT_COOKIE = 2;

    /**
     * Size of the cache of encrypted names, at about 200 bytes each. It helps because on a user's
     * mount the kernel looks up every component of every path.
     */
    private static final int RECENT_MAX = 1 << 12;

    private record RecentName(InodeId directory, Name name, Name stored) {}

    private final AtomicReferenceArray<@Nullable RecentName> recent =
            new AtomicReferenceArray<>(RECENT_MAX);
    private final NameCipher cipher;

    public EntryNames(MasterKey master) {
        this.cipher = NameCipher.ofEntries(master);
    }

    static Name substitute(long cookie) {
        return Name.of(UNVERIFIED + cookie);
    }

    /** The cookie in a name that looks like a substitute, else 0. */
    static long cookieOf(Name name) {
        if (name.length() <= UNVERIFIED.length() || name.bytes()[0] != '.') {
            return 0;
        }
        Matcher matcher = SUBSTITUTE.matcher(name.toString());
        return matcher.matches() ? Long.parseLong(matcher.group(1)) : 0;
    }

    /** Whether this is "." or ".." at the start of a listing. No server stores these two. */
    static boolean isOfListing(Name name, long cookie) {
        return cookie <= DOT_DOT_COOKIE && isDots(name);
    }

    public static boolean isDots(Name name) {
        return name.equals(DOT) || name.equals(DOT_DOT);
    }

    private static boolean isComponent(Name name) {
        for (byte b : name.bytes()) {
            if (b == 0 || b == '/') {
                return false;
            }
        }
        return true;
    }

    /**
     * The stored form of a name. ".", ".." and the empty name stay as they are, and so do the names
     * of snapshots.
     *
     * @param directory the server's number
     */
    Name encrypt(InodeId directory, Name name) {
        int slot = (31 * name.hashCode() + directory.hashCode()) & (RECENT_MAX - 1);
        RecentName known = recent.get(slot);
        if (known != null && known.directory.equals(directory) && known.name.equals(name)) {
            return known.stored;
        }
        if (name.length() == 0 || isDots(name) || directory.isSnapshotDirectory()) {
            return name;
        }
        FsException.require(
                name.length() <= Name.BYTES_MAX, Errno.ENAMETOOLONG, "a name has up to 255 bytes");
        FsException.require(isComponent(name), Errno.EINVAL, "a name has no NUL and no slash");
        Name stored = cipher.encrypt(directory.live(), name);
        recent.set(slot, new RecentName(directory, name, stored));
        return stored;
    }

    /**
     * Returns the name that applications see, or null if no member of the volume created this entry
     * in this directory.
     */
    @Nullable Name decrypt(InodeId directory, Name stored) {
        Name name =
                directory.isSnapshotDirectory() ? stored : cipher.decrypt(directory.live(), stored);
        return name != null && isComponent(name) && !isDots(name) ? name : null;
    }

    /**
     * A stored name for a message to the user of this host.
     *
     * @param directory the server's number
     */
    public Name shown(InodeId directory, Name stored) {
        return stored.equals(Name.SNAPSHOTS)
                ? stored
                : Objects.requireNonNullElse(decrypt(directory, stored), Name.of("?"));
    }
}
