package org.keelfs.cli.mirror;

import java.util.List;
import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.function.Consumer;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.transfer.CopyCheck;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.Name;
import org.keelfs.wire.proto.MirrorProto.MirrorState;

/** Compares the base of a mirror at both sites, on a thread of its own. Thread-safe. */
final class MirrorVerification {
    private final MirrorState state;
    private final Thread thread;
    private volatile boolean isCancelled;

    /**
     * @param onEnd receives the first difference or failure, or an empty string
     */
    MirrorVerification(
            VolumeSession source, VolumeSession copy, MirrorState state, Consumer<String> onEnd) {
        this.state = state;
        this.thread =
                Thread.ofPlatform()
                        .daemon()
                        .name("keelfs-verify")
                        .start(() -> compare(source, copy, onEnd));
    }

    private void compare(VolumeSession source, VolumeSession copy, Consumer<String> onEnd) {
        try {
            var check =
                    new CopyCheck(
                            base(source), base(copy), MirrorRounds.excluded(state.getSettings()));
            onEnd.accept(
                    Objects.requireNonNullElse(check.findDifference(this::checkCancelled), ""));
        } catch (RuntimeException e) {
            if (!isCancelled) {
                onEnd.accept("cannot compare: " + MirrorAgent.describe(e));
            }
        }
    }

    private Volume base(VolumeSession site) {
        var volume = new Volume(site.fileSystem(), MirrorSite.ROOT);
        return volume.below(
                volume.directory(EntryPath.of(List.of(Name.SNAPSHOTS, Name.of(state.getBase())))));
    }

    private void checkCancelled() {
        if (isCancelled) {
            throw new CancellationException();
        }
    }

    /** The snapshot that must stay, or an empty string after the end. */
    String held() {
        return thread.isAlive() ? state.getBase() : "";
    }

    void cancel() {
        isCancelled = true;
    }
}
