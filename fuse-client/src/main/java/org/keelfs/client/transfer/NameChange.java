package org.keelfs.client.transfer;

import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.RenameCommand;

/**
 * One namespace operation, parsed from a line of the input file of {@code keelfs batch}.
 *
 * @param line the line number, starting at 1
 * @param arguments strings with one char per byte
 */
public record NameChange(int line, Verb verb, List<String> arguments) {
    /** A name that begins with a quote. An apostrophe elsewhere is an ordinary character. */
    private static final Pattern QUOTED = Pattern.compile("(^|/)[\"']");

    /** The first word of a line. */
    enum Verb {
        MKDIR("PATH"),
        CREATE("PATH"),
        UNLINK("PATH"),
        RMDIR("PATH"),
        RENAME("OLD NEW"),
        NOREPLACE("OLD NEW"),
        EXCHANGE("ONE OTHER"),
        LINK("OLD NEW"),
        SYMLINK("TARGET NEW");

        private final String arguments;

        Verb(String arguments) {
            this.arguments = arguments;
        }

        String word() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** Throws an IllegalArgumentException for a bad line. */
    public static NameChange parse(int line, String text) {
        List<String> words = List.of(text.split("[ \t]+"));
        Verb verb =
                Stream.of(Verb.values())
                        .filter(each -> each.word().equals(words.getFirst()))
                        .findFirst()
                        .orElseThrow(
                                () ->
                                        new IllegalArgumentException(
                                                "a line begins with one of "
                                                        + Stream.of(Verb.values())
                                                                .map(Verb::word)
                                                                .toList()));
        if (words.stream().anyMatch(word -> QUOTED.matcher(word).find())) {
            throw new IllegalArgumentException(
                    "quotes do not enclose names: write a space as \\x20, \" as \\x22, and ' as \\x27");
        }
        if (words.size() != (verb.arguments.contains(" ") ? 3 : 2)) {
            throw new IllegalArgumentException(
                    "expected: "
                            + verb.word()
                            + " "
                            + verb.arguments
                            + "; write a space in a name as \\x20");
        }
        return new NameChange(line, verb, words.stream().skip(1).map(EntryPath::unescape).toList());
    }

    /**
     * @param beforeChange is called with each existing file that is about to change
     */
    public void apply(Volume tree, Consumer<InodeId> beforeChange) {
        FileSystem files = tree.files();
        Call call = tree.call();
        EntryPath path = path(arguments.getLast());
        InodeId parent = tree.directory(path.parent());
        Name name = path.name();
        switch (verb) {
            case MKDIR -> files.makeDirectory(call, parent, name, 0777);
            case CREATE ->
                    files.makeNode(call, parent, name, FileType.REGULAR.modeBits() | 0666, 0);
            case UNLINK, RMDIR -> tree.remove(parent, name, verb == Verb.RMDIR);
            case SYMLINK -> {
                FsException.require(
                        arguments.getFirst().indexOf(0) < 0, Errno.EINVAL, "the target has a NUL");
                files.symlink(call, parent, name, EntryPath.bytes(arguments.getFirst()));
            }
            case LINK, RENAME, NOREPLACE, EXCHANGE -> {
                EntryPath old = path(arguments.getFirst());
                Attributes file = tree.get(old);
                if (!file.isDirectory()) {
                    beforeChange.accept(file.inode());
                }
                if (verb == Verb.LINK) {
                    files.link(call, file.inode(), parent, name);
                } else {
                    int flags =
                            verb == Verb.RENAME
                                    ? 0
                                    : verb == Verb.EXCHANGE
                                            ? RenameCommand.EXCHANGE
                                            : RenameCommand.NOREPLACE;
                    files.rename(
                            call, tree.directory(old.parent()), old.name(), parent, name, flags);
                }
            }
        }
    }

    /** A leading slash makes no difference. */
    private static EntryPath path(String argument) {
        EntryPath path = EntryPath.parse("./" + argument);
        FsException.require(!path.isTop(), Errno.EBUSY, "the root cannot change");
        return path;
    }
}
