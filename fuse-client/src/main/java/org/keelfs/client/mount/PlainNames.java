package org.keelfs.client.mount;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.TreeMap;
import java.util.function.BiFunction;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.changes.PathDecoder;
import org.keelfs.client.names.EntryNames;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.metrics.Meters;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.process.Diagnosis;
import org.keelfs.wire.proto.MetadataProto.DiagnoseReply;

/**
 * Controls where the plaintext file names of a volume appear in messages and diagnostics. Those of
 * a private volume never leave this host. Thread-safe.
 */
final class PlainNames {
    private final VolumeKeys keys;
    private final MetadataCache cache;
    private final BiFunction<InodeId, Name, Name> shown;

    PlainNames(VolumeKeys keys, MetadataCache cache) {
        this.keys = keys;
        this.cache = cache;
        this.shown = keys.isPrivate() ? new EntryNames(keys.master())::shown : (_, name) -> name;
    }

    /** The last known path of an inode, or its number. For the user of this host. */
    String path(InodeId inode) {
        return cache.path(inode, shown);
    }

    /**
     * Returns the last known path of an inode together with its number, or only the number if no
     * path is known.
     */
    String describe(InodeId inode) {
        String path = path(inode);
        return path.startsWith("/") ? path + " (" + inode + ")" : path;
    }

    /**
     * The mount point or the purpose of this client, for the server. A purpose may name a block
     * device.
     */
    String reported(String directory) {
        return keys.isPrivate() && !directory.startsWith("/") ? "(command)" : directory;
    }

    /**
     * Builds the reply to DIAGNOSE. Waits and log lines are omitted for a private volume, because
     * they may contain plaintext names.
     */
    DiagnoseReply diagnosis(MountConfig config, Meters meters, MountInspector inspector) {
        var more = new TreeMap<String, String>();
        more.put("metrics.txt", meters.scrape());
        if (keys.isPrivate()) {
            more.put("log.txt", "The client of a private volume sends no log.\n");
        } else {
            byte[] waits = inspector.answer(Name.of(MountInspector.WAITS), 0, 0);
            more.put("waits.json", new String(waits, StandardCharsets.UTF_8));
        }
        try {
            return DiagnoseReply.newBuilder()
                    .setZip(ByteString.copyFrom(Diagnosis.zip(config, more)))
                    .build();
        } catch (IOException e) {
            throw new FsException(Errno.EIO, String.valueOf(e.getMessage()));
        }
    }

    /** Returns a decoder for stored paths, in which a name that cannot be decrypted becomes "?". */
    PathDecoder decoder() {
        return new PathDecoder(shown);
    }
}
