package org.keelfs.it.history;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Models the entries of two directories. The state holds the inode number of each entry: 0 means
 * that there is no file, and a negative number means a file whose inode number no program knows.
 */
public final class NamesModel implements ObjectModel<List<Long>> {
    private static final int ENOENT = 2;
    private static final int EEXIST = 17;
    private static final int DIRECTORIES = 2;
    private static final int NAMES = 4;

    @Override
    public List<Long> initial() {
        return Collections.nCopies(DIRECTORIES * NAMES, 0L);
    }

    private static int index(String name) {
        return (name.charAt(1) - '0') * NAMES + name.charAt(3) - 'a';
    }

    @Override
    public int parts(RecordedCall call) {
        if (call.what().equals("link")) {
            return (1 << DIRECTORIES) - 1; // The file's other names may be in any directory.
        }
        int parts = 0;
        for (String name : call.arguments()) {
            parts |= 1 << (name.charAt(1) - '0');
        }
        return parts;
    }

    @Override
    public List<Long> undo(List<Long> now, List<Long> before, List<Long> after) {
        var undone = new ArrayList<>(now);
        for (int i = 0; i < undone.size(); i++) {
            if (!before.get(i).equals(after.get(i))) {
                undone.set(i, before.get(i));
            }
        }
        return List.copyOf(undone);
    }

    @Override
    public boolean conflictsAsWhole() {
        return false;
    }

    @Override
    public @Nullable List<Long> after(List<Long> state, RecordedCall call) {
        if (call.what().equals("list")) {
            return lists(state, call) ? state : null;
        }
        if (call.what().equals("link")) {
            return linked(state, call);
        }
        int at = index(call.arguments().getFirst());
        long there = state.get(at);
        return switch (call.what()) {
            case "lookup" -> found(there, call) ? state : null;
            case "create" -> created(state, at, call);
            case "unlink" ->
                    answers(call, there == 0 ? ENOENT : 0)
                            ? there == 0 ? state : with(state, at, 0)
                            : null;
            default -> twoNames(state, at, index(call.arguments().get(1)), call);
        };
    }

    /** Whether the call returned this errno. A call of unknown outcome matches any errno. */
    private static boolean answers(RecordedCall call, int errno) {
        return call.isOpen() || call.errno() == errno;
    }

    private static List<Long> with(List<Long> state, int at, long inode) {
        var changed = new ArrayList<>(state);
        changed.set(at, inode);
        return List.copyOf(changed);
    }

    private static boolean found(long there, RecordedCall call) {
        if (there == 0) {
            return call.errno() == ENOENT;
        }
        return call.errno() == 0 && (there < 0 || call.answer().equals(Long.toString(there)));
    }

    private static @Nullable List<Long> created(List<Long> state, int at, RecordedCall call) {
        if (state.get(at) != 0) {
            return answers(call, EEXIST) ? state : null;
        }
        if (!answers(call, 0)) {
            return null;
        }
        long inode = call.isOpen() || call.answer().equals("0") ? 0 : Long.parseLong(call.answer());
        return with(state, at, inode == 0 ? -call.begunNs() : inode);
    }

    private static @Nullable List<Long> twoNames(
            List<Long> state, int from, int to, RecordedCall call) {
        long moved = state.get(from);
        long target = state.get(to);
        int errno =
                switch (call.what()) {
                    case "rename" -> moved == 0 ? ENOENT : 0;
                    case "exchange" -> moved == 0 || target == 0 ? ENOENT : 0;
                    case "noreplace" -> moved == 0 ? ENOENT : target != 0 ? EEXIST : 0;
                    default -> throw new IllegalArgumentException(call.toString());
                };
        // The kernel checks the target first when the target must not exist.
        boolean either = errno == ENOENT && target != 0 && call.what().equals("noreplace");
        if (!answers(call, errno) && !(either && answers(call, EEXIST))) {
            return null;
        }
        if (errno != 0) {
            return state;
        }
        return switch (call.what()) {
            case "exchange" -> with(with(state, from, target), to, moved);
            // Two names of one file stay as they are: rename(2).
            default -> moved == target ? state : with(with(state, from, 0), to, moved);
        };
    }

    /** Gives the file with this number another name. Its other names do not matter. */
    private static @Nullable List<Long> linked(List<Long> state, RecordedCall call) {
        long inode = call.number(0);
        int to = index(call.arguments().get(1));
        // A file of unknown number may be this one.
        boolean alive = state.stream().anyMatch(each -> each == inode || each < 0);
        boolean dead = !state.contains(inode);
        boolean there = state.get(to) != 0;
        if (call.errno() != 0 && !call.isOpen()) {
            boolean fits = (there && call.errno() == EEXIST) || (dead && call.errno() == ENOENT);
            return fits ? state : null;
        }
        if (there || !alive) {
            return call.isOpen() ? state : null;
        }
        return with(state, to, inode);
    }

    private static boolean lists(List<Long> state, RecordedCall call) {
        if (call.errno() != 0) {
            return false;
        }
        int directory = call.arguments().getFirst().charAt(1) - '0';
        var wanted = new ArrayList<>(state.subList(directory * NAMES, (directory + 1) * NAMES));
        for (String entry :
                Stream.of(call.answer().split(",")).filter(e -> !e.isEmpty()).toList()) {
            int at = index(entry) - directory * NAMES;
            long inode = Long.parseLong(entry.substring(entry.indexOf(':') + 1));
            if (at < 0
                    || at >= NAMES
                    || wanted.get(at) == 0
                    || (wanted.get(at) > 0 && wanted.get(at) != inode)) {
                return false;
            }
            wanted.set(at, 0L);
        }
        return wanted.stream().allMatch(inode -> inode == 0);
    }
}
