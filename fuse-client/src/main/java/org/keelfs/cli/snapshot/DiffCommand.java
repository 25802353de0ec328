package org.keelfs.cli.snapshot;

import java.io.IOException;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.session.VolumePath;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.changes.InodeChange;
import org.keelfs.client.mount.VolumeSnapshots;
import org.keelfs.model.FileType;
import org.keelfs.model.Name;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsReply;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs snapshot diff}. */
@Command(
        name = "diff",
        description = {
            "Lists what differs between two snapshots, without a mount. The run time"
                    + " depends only on the changes.",
            "A renamed directory is one change. The lines have no particular order."
        })
public final class DiffCommand implements Callable<Integer> {
    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Parameters(index = "0", paramLabel = "OLDER", description = "Name of a snapshot.")
    String older = "";

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "NEWER",
            description = "Name of a newer snapshot; default: the live volume.")
    @Nullable String newer;

    @Mixin final JsonOption.Lines json = new JsonOption.Lines();

    /** The JSON form of an {@link InodeChange}. */
    record ListedChange(
            long inode,
            String type,
            List<String> before,
            List<String> after,
            boolean attributes,
            boolean contents,
            boolean moved) {
        static ListedChange of(InodeChange change) {
            return new ListedChange(
                    change.inode().value(),
                    change.type().name().toLowerCase(Locale.ROOT),
                    change.before().stream().map(VolumePath::escaped).toList(),
                    change.after().stream().map(VolumePath::escaped).toList(),
                    change.attributes(),
                    change.contents(),
                    change.moved());
        }
    }

    @Override
    public Integer call() throws IOException {
        Function<Object, String> jsonLine = json.isSet() ? JsonOutput.lines() : null;
        try (var session = options.open("(diff)", Map.of())) {
            ListSnapshotsReply all = session.snapshots().list(false);
            session.snapshots()
                    .diff(
                            VolumeSnapshots.named(all, older).getNumber(),
                            newer == null ? 0 : VolumeSnapshots.named(all, newer).getNumber(),
                            change -> {
                                if (jsonLine != null) {
                                    System.out.println(jsonLine.apply(ListedChange.of(change)));
                                } else {
                                    print(change);
                                }
                                if (System.out.checkError()) {
                                    throw new CancellationException();
                                }
                            });
        } catch (CancellationException _) {
            // Writing failed. CheckedOutput distinguishes a closed pipe from a full disk.
        }
        return ExitCode.OK;
    }

    /** Prints the lines of one change. */
    public static void print(InodeChange change) {
        List<String> before = texts(change, change.before());
        List<String> after = texts(change, change.after());
        if (change.moved() || before.isEmpty() || after.isEmpty()) {
            var gone = new LinkedHashSet<>(before);
            var added = new LinkedHashSet<>(after);
            gone.removeAll(new HashSet<>(after));
            added.removeAll(new HashSet<>(before));
            if (gone.size() == 1 && added.size() == 1) {
                print("renamed", gone.getFirst() + " -> " + added.getFirst());
            } else {
                gone.forEach(path -> print("removed", path));
                added.forEach(path -> print("added", path));
            }
        }
        if (!before.isEmpty() && (change.contents() || change.attributes())) {
            after.forEach(path -> print(change.contents() ? "contents" : "attributes", path));
        }
    }

    private static List<String> texts(InodeChange change, List<List<Name>> paths) {
        return paths.stream()
                .map(
                        path ->
                                VolumePath.escaped(path)
                                        + (change.type() == FileType.DIRECTORY && !path.isEmpty()
                                                ? "/"
                                                : ""))
                .toList();
    }

    private static void print(String what, String paths) {
        System.out.println("%-10s %s".formatted(what, paths));
    }
}
