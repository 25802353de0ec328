package org.keelfs.cli.transfer;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.transfer.NameChange;
import org.keelfs.client.transfer.TransferReport;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.config.TextInput;
import org.keelfs.model.InodeId;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs batch}. */
@Command(
        name = "batch",
        footer = "%nExample: keelfs batch changes.txt",
        description = {
            "Runs many namespace operations in few round trips, without a mount. Prints"
                    + " each line number with OK or an errno.",
            "The lines are: mkdir PATH, create PATH, unlink PATH, rmdir PATH, rename OLD NEW, noreplace OLD NEW, exchange ONE OTHER, link OLD NEW, symlink TARGET NEW. \\xHH stands for any byte."
        })
public final class BatchCommand implements Callable<Integer> {
    /**
     * The maximum input size. The whole input is read before the first change, and this much fits
     * into the heap.
     */
    private static final int FILE_BYTES_MAX = 16 << 20;

    /**
     * The number of changes between two syncs. Results are printed only once they are durable in
     * the server's log.
     */
    private static final int GROUP_CHANGES = 4096;

    /** After these errors the outcome of a change is unknown. */
    private static final Set<Errno> UNKNOWN =
            EnumSet.of(Errno.EIO, Errno.EINTR, Errno.ETIMEDOUT, Errno.ENODEV, Errno.EKEYREJECTED);

    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Parameters(paramLabel = "FILE", description = "One change in each line; - is standard input.")
    String file = "";

    @Mixin final JsonOption.Lines json = new JsonOption.Lines();

    /**
     * @param errno 0 for success
     */
    record LineResult(int line, int errno, String result) {}

    @Override
    public Integer call() throws IOException {
        List<NameChange> changes = read();
        Function<Object, String> jsonLine = json.isSet() ? JsonOutput.lines() : null;
        long failures = 0;
        try (var session = options.open("(batch)", Volume.SETTINGS)) {
            var tree = new Volume(session.fileSystem(), session.call(), InodeId.ROOT);
            for (int from = 0; from < changes.size(); from += GROUP_CHANGES) {
                List<LineResult> results =
                        changes
                                .subList(from, Math.min(changes.size(), from + GROUP_CHANGES))
                                .stream()
                                .map(change -> apply(change, tree, session))
                                .toList();
                session.sync();
                System.out.println(
                        results.stream()
                                .map(
                                        each ->
                                                jsonLine != null
                                                        ? jsonLine.apply(each)
                                                        : each.line() + " " + each.result())
                                .collect(Collectors.joining("\n")));
                failures += results.stream().filter(each -> each.errno() != 0).count();
            }
        }
        if (failures > 0) {
            throw new CliException(
                    ExitCode.FAILURE,
                    "%s of %,d failed".formatted(Plural.of(failures, "change"), changes.size()));
        }
        return ExitCode.OK;
    }

    private static LineResult apply(NameChange change, Volume tree, VolumeSession session) {
        try {
            change.apply(
                    tree,
                    file -> session.stack().vfs().prefetcher().beforeChange(session.call(), file));
            return new LineResult(change.line(), 0, "OK");
        } catch (FsException e) {
            if (UNKNOWN.contains(e.errno())) {
                throw TransferReport.at("line " + change.line(), e);
            }
            return new LineResult(change.line(), e.errno().number(), e.errno().name());
        }
    }

    private List<NameChange> read() throws IOException {
        if (!file.equals("-") && Files.isDirectory(Path.of(file))) {
            throw new CliException(ExitCode.USAGE, file + " is a directory");
        }
        byte[] bytes;
        try (InputStream in = file.equals("-") ? System.in : Files.newInputStream(Path.of(file))) {
            bytes = TextInput.read(in, file.equals("-") ? "the input" : file, FILE_BYTES_MAX);
        }
        var changes = new ArrayList<NameChange>();
        Iterator<String> lines =
                EntryPath.raw(bytes)
                        .lines()
                        .map(line -> line.replaceFirst("^[ \t]+", ""))
                        .iterator();
        for (int number = 1; lines.hasNext(); number++) {
            String line = lines.next();
            try {
                if (!line.isEmpty() && !line.startsWith("#")) {
                    changes.add(NameChange.parse(number, line));
                }
            } catch (IllegalArgumentException e) {
                throw new CliException(
                        ExitCode.USAGE, "line %d: %s".formatted(number, e.getMessage()));
            }
        }
        return changes;
    }
}
