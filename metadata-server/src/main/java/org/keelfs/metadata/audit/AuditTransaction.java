package org.keelfs.metadata.audit;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.audit.AuditChains;
import org.keelfs.audit.AuditContext;
import org.keelfs.audit.AuditPaths;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.NamespaceReads;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.AuditProto.AuditRecord;

/** The transactions that write to the audit log, other than namespace commands. */
sealed interface AuditTransaction extends Transaction<Boolean> {
    /** Applied when a server becomes the leader. */
    record Begin(long limitBytes, long nowMs) implements AuditTransaction {
        @Override
        public Boolean apply(Tables tables) {
            new AuditChains(tables.audit()).begin(limitBytes, nowMs);
            return true;
        }
    }

    /** Records that entries of the audit log are missing or were changed. */
    record Gap(String action, String text, long nowMs) implements AuditTransaction {
        @Override
        public Boolean apply(Tables tables) {
            new AuditChains(tables.audit()).appendGap(action, text, nowMs);
            return true;
        }
    }

    /**
     * An event whose path has not been resolved yet.
     *
     * @param volume of the event's inode
     * @param name if not null, the event concerns this entry, and the inode is its directory
     */
    record Pending(AuditEvent event, int volume, @Nullable Name name) {}

    /** Appends the events of one certificate holder. */
    record Append(AuditContext stamp, List<Pending> pending) implements AuditTransaction {
        /**
         * Maximum bytes of rows that one record reads to resolve its paths. Further events get only
         * their inode numbers.
         */
        private static final int READ_BYTES_MAX = 8 << 20;

        /**
         * The paths of removed files are searched in this many of the latest records and events.
         */
        private static final int LATEST_RECORDS = 256;

        private static final int LATEST_EVENTS = 8_192;

        @Override
        public Boolean apply(Tables tables) {
            var chains = new AuditChains(tables.audit());
            Map<Integer, AuditPaths> volumes = new HashMap<>();
            Map<Long, String> removed = null;
            List<AuditEvent> events = new ArrayList<>();
            for (Pending each : pending) {
                if (each.event().getInode() == 0 || tables.heldBytes() > READ_BYTES_MAX) {
                    events.add(each.event());
                    continue;
                }
                AuditPaths paths =
                        volumes.computeIfAbsent(
                                each.volume(), volume -> new AuditPaths(tables, volume));
                var inode = new InodeId(each.event().getInode());
                Name name = each.name();
                if (NamespaceReads.isOfOtherVolume(tables, each.volume(), inode)) {
                    events.add(each.event().toBuilder().setPath(AuditPaths.unknown(inode)).build());
                    continue;
                }
                String path = name == null ? paths.of(inode) : paths.of(inode, name);
                if (path.equals(AuditPaths.unknown(inode))) {
                    removed = removed == null ? latelyRemoved(chains) : removed;
                    path = removed.getOrDefault(inode.value(), path);
                }
                events.add(
                        each.event().toBuilder()
                                .setPath(path)
                                .setInode(name == null ? inode.value() : 0)
                                .build());
            }
            chains.append(stamp, 0, events);
            return true;
        }

        /**
         * Returns the paths of recently removed files by inode number, because a file may be
         * removed between its open and the report of the open.
         */
        private static Map<Long, String> latelyRemoved(AuditChains chains) {
            Map<Long, String> paths = new HashMap<>();
            long last = chains.lastNumber();
            int seen = 0;
            for (long number = last;
                    number > Math.max(0, last - LATEST_RECORDS) && seen < LATEST_EVENTS;
                    number--) {
                AuditRecord record = chains.record(number);
                for (AuditEvent event :
                        record == null ? List.<AuditEvent>of() : record.getEventsList()) {
                    seen++;
                    if (event.getAction().equals("unlink") && event.getErrno() == 0) {
                        paths.putIfAbsent(event.getInode(), event.getPath());
                    }
                }
            }
            return paths;
        }
    }
}
