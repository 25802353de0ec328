package org.keelfs.client.transfer;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.volume.EntryPath;

/**
 * Writes and parses the information that an export adds to its tar stream: the exported snapshot
 * and, with {@code --since}, the older snapshot, the paths that were moved or removed, and the
 * bases of the patches. The lines are stored as comments in global headers before the first entry.
 * Used by one thread.
 */
final class ExportHeader {
    /** The final comment of an export that omitted some entries. */
    static final String INCOMPLETE = "keelfs incomplete";

    /**
     * The comment that follows a file which could not be read completely. The rest of the file is
     * filled with zeros.
     */
    static final String PADDED = "keelfs padded";

    /**
     * Size limit of the header, because an import keeps all lines in memory. It is enough for about
     * 700,000 paths.
     */
    private static final long BYTES_MAX = 48 << 20;

    private static final String PREFIX = "keelfs ";

    /** The comment of the last pax header of an export; see {@link TarWriter#finish}. */
    static final String END = "keelfs end";

    /** The format of the stream. Format 1 does not name its format, and has no checksums. */
    private static final int FORMAT = 2;

    private static final Pattern FORMAT_COMMENT = Pattern.compile(PREFIX + "format ([0-9]{1,9})");

    private final List<OldName> oldNames = new ArrayList<>();
    private final Map<EntryPath, PatchBase> bases = new TreeMap<>();
    private final Set<EntryPath> unreadable = new TreeSet<>();
    private @Nullable String snapshot;
    private @Nullable String since;
    private boolean isIncomplete;
    private long bytes;

    /**
     * A path in the older snapshot that the newer one lacks.
     *
     * @param to the path in the newer snapshot, or null if the entry was removed
     */
    record OldName(EntryPath from, boolean isDirectory, @Nullable EntryPath to) {}

    /**
     * The older version of a file that the stream may have a patch for.
     *
     * @param path the path of the patch
     * @param from the path in the older snapshot
     */
    record PatchBase(EntryPath path, EntryPath from, long size, long mtimeNs) {}

    /** The first comment of an export, which has a record to itself. */
    static String format() {
        return PREFIX + "format " + FORMAT;
    }

    /**
     * @param snapshot must be a single word, as must {@code since}
     */
    static List<String> lines(
            String snapshot,
            @Nullable String since,
            List<OldName> oldNames,
            List<PatchBase> bases) {
        var lines = new ArrayList<>(List.of(PREFIX + "snapshot " + snapshot));
        if (since != null) {
            lines.add(PREFIX + "since " + since);
        }
        for (OldName old : oldNames) {
            String what =
                    (old.isDirectory() ? "directory " : "file ")
                            + EntryPath.escape(old.from().raw());
            lines.add(
                    old.to() instanceof EntryPath to
                            ? PREFIX + "move " + what + " " + EntryPath.escape(to.raw())
                            : PREFIX + "remove " + what);
        }
        // A release that cannot apply patches refuses these lines, before it changes anything.
        for (PatchBase base : bases) {
            lines.add(
                    String.join(
                            " ",
                            PREFIX + "base",
                            EntryPath.escape(base.path().raw()),
                            EntryPath.escape(base.from().raw()),
                            Long.toString(base.size()),
                            Long.toString(base.mtimeNs())));
        }
        requireCapacity(lines.stream().mapToLong(String::length).sum());
        return lines;
    }

    /** Returns the comment that marks a file whose data is missing from the stream. */
    static String unreadable(EntryPath path) {
        return PREFIX + "unreadable " + EntryPath.escape(path.raw());
    }

    Set<EntryPath> unreadable() {
        return unreadable;
    }

    private static void requireCapacity(long bytes) {
        if (bytes > BYTES_MAX) {
            throw new TransferException(
                    Errno.EIO,
                    "too many names have moved or gone for one stream; export a snapshot in between, or the whole snapshot");
        }
    }

    /**
     * Processes a comment of any tar stream. Throws IllegalArgumentException if the stream is an
     * export and a line is malformed.
     */
    void onComment(String comment) {
        Matcher format = FORMAT_COMMENT.matcher(comment);
        if (format.matches()) {
            if (Integer.parseInt(format.group(1)) > FORMAT) {
                throw new TransferException(
                        Errno.EINVAL,
                        "the stream has the export format %s, and this program reads only up to %d: import it with the release of Keelfs that wrote it"
                                .formatted(format.group(1), FORMAT));
            }
        } else if (begins(comment) || (snapshot != null && comment.startsWith(PREFIX))) {
            comment.lines().forEach(this::onLine);
        }
    }

    /** Whether this is the comment of an export that names its snapshot. */
    static boolean begins(String comment) {
        return comment.startsWith(PREFIX + "snapshot ");
    }

    private void onLine(String line) {
        if (line.equals(INCOMPLETE)) {
            isIncomplete = true;
            return;
        }
        bytes += line.length();
        requireCapacity(bytes);
        String[] words = line.split(" ", -1);
        switch (words.length < 2 ? "" : words[1] + words.length) {
            case "snapshot3" -> snapshot = words[2];
            case "since3" -> since = words[2];
            case "padded2" -> {}
            case "unreadable3" -> unreadable.add(path(words[2]));
            case "remove4" ->
                    oldNames.add(new OldName(path(words[3]), words[2].equals("directory"), null));
            case "move5" ->
                    oldNames.add(
                            new OldName(
                                    path(words[3]), words[2].equals("directory"), path(words[4])));
            case "base6" ->
                    bases.put(
                            path(words[2]),
                            new PatchBase(
                                    path(words[2]),
                                    path(words[3]),
                                    Long.parseLong(words[4]),
                                    Long.parseLong(words[5])));
            default -> throw new IllegalArgumentException("an unknown line");
        }
    }

    private static EntryPath path(String word) {
        try {
            EntryPath path = EntryPath.parse(EntryPath.unescape(word));
            FsException.require(
                    !path.isTop(), Errno.EINVAL, "the top of the tree cannot move or go");
            return path;
        } catch (FsException e) {
            throw TransferReport.at(word, e);
        }
    }

    /** Returns the exported snapshot, or null if the stream is not a Keelfs export. */
    @Nullable String snapshot() {
        return snapshot;
    }

    @Nullable String since() {
        return since;
    }

    List<OldName> oldNames() {
        return List.copyOf(oldNames);
    }

    /** The bases, by the paths of their patches. */
    Map<EntryPath, PatchBase> bases() {
        return new TreeMap<>(bases);
    }

    boolean isIncomplete() {
        return isIncomplete;
    }
}
