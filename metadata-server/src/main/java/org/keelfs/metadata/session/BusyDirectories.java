package org.keelfs.metadata.session;

import org.keelfs.audit.AuditPaths;
import org.keelfs.base.Printable;
import org.keelfs.base.ThrottledLog;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.schema.ConstructionMark;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells the administrator which absent host causes an EBUSY, in the log and through the status.
 * Confined to the service's executor.
 */
public final class BusyDirectories {
    private static final Logger LOG = LoggerFactory.getLogger(BusyDirectories.class);

    /** At up to four bytes each, this many fit into a path of the status. */
    private static final int PATH_CHARS_MAX = 250;

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final MetadataLog log;
    private final Sessions sessions;

    public BusyDirectories(MetadataLog log, Sessions sessions) {
        this.log = log;
        this.sessions = sessions;
    }

    /** A mark has made a call of this session fail. */
    public void onRefused(Sessions.Session refused, ConstructionMark mark) {
        if (!(sessions.find(mark.builder()) instanceof Sessions.Session builder)) {
            return;
        }
        String path =
                log.read(tables -> new AuditPaths(tables, builder.volume()).of(mark.directory()));
        builder.activity()
                .onBusy(
                        path.length() > PATH_CHARS_MAX
                                ? "..." + path.substring(path.length() - PATH_CHARS_MAX)
                                : path);
        limited.say(
                mark,
                "%s gets EBUSY in %s, which %s was building when it became unreachable; if that host never returns: keelfs session evict %d"
                        .formatted(
                                refused.description(),
                                Printable.of(path),
                                builder.description(),
                                builder.id().value()));
    }
}
