package org.keelfs.cli.snapshot;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.base.Printable;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.InterruptNotice;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.session.VolumePath;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.changes.VolumeEvent;
import org.keelfs.model.Attributes;
import org.keelfs.wire.proto.ChangeProto.WatchEvent;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs watch}. */
@Command(
        name = "watch",
        footer = "%nExample: keelfs watch /mnt/keelfs/incoming",
        description = {
            "Prints what any host changes below a directory, until Ctrl-C.",
            "The events are create, remove, rename, exchange, write and attributes. The"
                    + " line 'lost' means that some events were missed."
        })
public final class WatchCommand implements Callable<Integer> {
    /**
     * Pause after a reply without events. A mount buffers its changes for longer than this anyway.
     */
    private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(200);

    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Parameters(
            paramLabel = "DIR",
            description = "A directory on a mount, or a path in the volume.")
    String directory = "";

    @Mixin final JsonOption.Lines json = new JsonOption.Lines();

    /** The JSON form of a {@link VolumeEvent}. */
    record ListedEvent(
            String event,
            String path,
            @Nullable String target,
            boolean directory,
            String time,
            String client,
            long uid) {}

    @Override
    public Integer call() throws Exception {
        VolumePath top = VolumePath.parse(directory);
        Function<Object, String> jsonLine = json.isSet() ? JsonOutput.lines() : null;
        try (var session = options.of(top).open("(watch)", Map.of())) {
            Supplier<List<VolumeEvent>> events = session.snapshots().watch();
            Attributes found = session.files().attributes(VolumePath.text(top.names()));
            FsException.require(found.isDirectory(), Errno.ENOTDIR, top + " is not a directory");
            FsException.require(
                    !found.inode().isInSnapshot(), Errno.EINVAL, "a snapshot never changes");
            System.err.println("keelfs watch: watching " + Printable.of(top.toString()));
            while (!System.out.checkError()) {
                for (VolumeEvent event : await(events)) {
                    if (event.concerns(top.names())) {
                        System.out.println(line(top, event, jsonLine));
                    }
                }
            }
        } catch (RuntimeException e) {
            if (!InterruptNotice.isEnding()) {
                throw e;
            }
        }
        return ExitCode.OK;
    }

    /** Waits for events, and keeps waiting while no server responds. */
    private static List<VolumeEvent> await(Supplier<List<VolumeEvent>> events) {
        boolean warned = false;
        while (true) {
            try {
                List<VolumeEvent> next = events.get();
                if (!next.isEmpty()) {
                    return next;
                }
                warned = false;
            } catch (FsException e) {
                if (InterruptNotice.isEnding()
                        || (e.errno() != Errno.EIO && e.errno() != Errno.ETIMEDOUT)) {
                    throw e;
                }
                if (!warned) {
                    System.err.println("keelfs watch: the servers do not respond; trying on");
                }
                warned = true;
            }
            Poll.pause(Duration.ofNanos(POLL_NS));
        }
    }

    private static String line(
            VolumePath top, VolumeEvent event, @Nullable Function<Object, String> jsonLine) {
        String action = event.action().name().toLowerCase(Locale.ROOT);
        if (event.action() == WatchEvent.Action.LOST) {
            return jsonLine == null ? action : jsonLine.apply(Map.of("event", action));
        }
        String path = top.showEscaped(event.path());
        String target = event.target().isEmpty() ? null : top.showEscaped(event.target());
        if (jsonLine == null) {
            return Printable.of(action + " " + path + (target == null ? "" : " -> " + target));
        }
        return jsonLine.apply(
                new ListedEvent(
                        action,
                        path,
                        target,
                        event.directory(),
                        Instant.ofEpochMilli(event.timeMs()).toString(),
                        event.client(),
                        Integer.toUnsignedLong(event.uid())));
    }
}
