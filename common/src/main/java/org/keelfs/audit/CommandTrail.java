package org.keelfs.audit;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.namespace.CloneCommand;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.PinCommand;
import org.keelfs.namespace.RemoveXattrCommand;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.SetSharedCommand;
import org.keelfs.namespace.SetXattrCommand;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.MetadataProto.CommandResult;

/**
 * Gathers the events of one batch of namespace commands, and appends them to the audit log as one
 * record. Lives for one log record.
 */
public final class CommandTrail {
    /** S_IFMT. */
    private static final int TYPE_BITS = 0170000;

    private final Tables tables;
    private final SessionRow session;
    private final AuditPaths paths;
    private final List<AuditEvent> events = new ArrayList<>();

    /**
     * The event of the running command, or null if the command is recorded only when it is refused.
     */
    private AuditEvent.@Nullable Builder running;

    public CommandTrail(Tables tables, SessionRow session) {
        this.tables = tables;
        this.session = session;
        this.paths = new AuditPaths(tables, session.volume());
    }

    /** Returns whether this errno means that a permission is missing. */
    public static boolean isRefusal(int errno) {
        return errno == Errno.EACCES.number()
                || errno == Errno.EPERM.number()
                || errno == Errno.EROFS.number();
    }

    /**
     * Sets the user of an event. Whatever the mount claims, the recorded uid is one that the
     * session is allowed to act as.
     */
    public static void setUser(
            AuditEvent.Builder event, SessionPrivileges privileges, int claimed) {
        if (privileges.isLoggedInUser() && !privileges.uids().ranges().isEmpty()) {
            event.setUid(privileges.uids().ranges().getFirst().first());
        } else if (privileges.hasUid(claimed)) {
            event.setUid(claimed);
        } else {
            String note = "squashed uid " + Integer.toUnsignedString(claimed);
            event.setUid(SessionPrivileges.NOBODY)
                    .setDetail(
                            AuditTexts.shortened(
                                    event.getDetail().isEmpty()
                                            ? note
                                            : event.getDetail() + ", " + note));
        }
    }

    /** Records the paths of a command before the command changes them. */
    public void before(IssuedCommand issued) {
        running =
                switch (issued.command()) {
                    case CreateCommand c -> create(c);
                    case LinkCommand c ->
                            event("link", c.inode()).setTarget(paths.of(c.parent(), c.name()));
                    case UnlinkCommand c ->
                            event(c.directory() ? "rmdir" : "unlink")
                                    .setPath(paths.of(c.parent(), c.name()));
                    case RenameCommand c ->
                            event((c.flags() & RenameCommand.EXCHANGE) == 0 ? "rename" : "exchange")
                                    .setPath(paths.of(c.oldParent(), c.oldName()))
                                    .setTarget(paths.of(c.newParent(), c.newName()));
                    case SetAttributesCommand c -> attributes(c);
                    case SetXattrCommand c ->
                            event("setxattr", c.inode()).setDetail(xattr(c.name()));
                    case RemoveXattrCommand c ->
                            event("removexattr", c.inode()).setDetail(xattr(c.name()));
                    case CloneCommand c ->
                            event("clone", c.source()).setTarget(paths.of(c.target()));
                    case SetSharedCommand c -> event(c.shared() ? "share" : "unshare", c.inode());
                    default -> null;
                };
    }

    /** Records the result of the command that was last passed to {@link #before}. */
    public void after(IssuedCommand issued, CommandResult result) {
        AuditEvent.Builder event = running;
        if (event == null && isRefusal(result.getErrno())) {
            event = refused(issued.command());
        }
        if (event == null) {
            return;
        }
        if (result.hasMoved()) {
            event.setInode(result.getMoved().getInode());
            if (event.getAction().equals("exchange")) {
                paths.forget();
            } else {
                if (result.getUnlinked() != 0) {
                    event.setDetail("replaces inode " + result.getUnlinked());
                }
                if (FileType.DIRECTORY.modeBits() == (result.getMoved().getMode() & TYPE_BITS)) {
                    paths.forget();
                }
            }
        } else if (event.getInode() == 0) {
            event.setInode(
                    result.getUnlinked() != 0
                            ? result.getUnlinked()
                            : result.getInode().getInode());
        }
        setUser(event, session.privileges(), issued.caller().uid());
        events.add(event.setErrno(result.getErrno()).build());
    }

    /** Appends the record, if there are events. */
    public void append(AuditContext stamp) {
        if (stamp.diskFull()) {
            countFailures();
        }
        if (!events.isEmpty()) {
            new AuditChains(tables.audit()).append(stamp, session.id().value(), events);
        }
    }

    /**
     * Replaces failed events by counts, because failures cost their author nothing and must not use
     * up the reserved space of a full disk.
     */
    private void countFailures() {
        var counts = new LinkedHashMap<AuditEvent, Long>();
        for (AuditEvent event : events) {
            if (event.getErrno() != 0) {
                counts.merge(
                        event(event.getAction())
                                .setErrno(event.getErrno())
                                .setDetail(AuditTexts.NOT_LISTED)
                                .build(),
                        1L,
                        Long::sum);
            }
        }
        events.removeIf(event -> event.getErrno() != 0);
        counts.forEach((kind, count) -> events.add(kind.toBuilder().setRepeats(count - 1).build()));
    }

    private static AuditEvent.Builder event(String action) {
        return AuditEvent.newBuilder().setAction(action);
    }

    private AuditEvent.Builder event(String action, InodeId inode) {
        return event(action).setPath(paths.of(inode)).setInode(inode.value());
    }

    private static String xattr(Name name) {
        return AuditTexts.shortened(AuditTexts.name(name.bytes()));
    }

    private AuditEvent.Builder create(CreateCommand c) {
        int type = c.mode() & TYPE_BITS;
        if (c.unnamed()) {
            return event("tmpfile").setPath(paths.of(c.parent()));
        }
        String path = paths.of(c.parent(), c.name());
        if (type == FileType.SYMLINK.modeBits()) {
            return event("symlink")
                    .setPath(path)
                    .setDetail(
                            AuditTexts.text(
                                    "to " + new String(c.target(), StandardCharsets.UTF_8)));
        }
        String action =
                type == FileType.DIRECTORY.modeBits()
                        ? "mkdir"
                        : type == FileType.REGULAR.modeBits() ? "create" : "mknod";
        return event(action).setPath(path);
    }

    /**
     * Builds the event for a change of attributes. If several change, the last one below names the
     * action, and the detail lists them all.
     */
    private AuditEvent.@Nullable Builder attributes(SetAttributesCommand c) {
        var detail = new StringJoiner(" ");
        String action =
                c.atimeNs() != null || c.mtimeNs() != null || c.atimeNow() || c.mtimeNow()
                        ? "utimes"
                        : null;
        Long size = c.size();
        if (size != null) {
            action = "truncate";
            detail.add("size=" + size);
        }
        Integer flags = c.flags();
        if (flags != null) {
            action = "chattr";
            detail.add("flags=0x" + Integer.toHexString(flags));
        }
        Integer mode = c.mode();
        if (mode != null) {
            action = "chmod";
            detail.add("mode=0" + Integer.toOctalString(mode));
        }
        Integer uid = c.uid();
        if (uid != null) {
            action = "chown";
            detail.add("uid=" + Integer.toUnsignedString(uid));
        }
        Integer gid = c.gid();
        if (gid != null) {
            action = "chown";
            detail.add("gid=" + Integer.toUnsignedString(gid));
        }
        return action == null ? null : event(action, c.inode()).setDetail(detail.toString());
    }

    /**
     * Builds the event for a command that is recorded only if refused. Write-backs and pins are the
     * mount's bookkeeping rather than changes by a user.
     */
    private AuditEvent.@Nullable Builder refused(NamespaceCommand<?> command) {
        return switch (command) {
            case WriteBackCommand c -> event("write-back", c.inode());
            case PinCommand c -> event("pin", c.inode());
            case SetAttributesCommand c -> event("set-attributes", c.inode());
            default -> null;
        };
    }
}
