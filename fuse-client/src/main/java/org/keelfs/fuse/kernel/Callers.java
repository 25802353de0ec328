package org.keelfs.fuse.kernel;

import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.keelfs.client.api.Call;
import org.keelfs.fuse.kernel.protocol.FuseStructs.Extension;
import org.keelfs.fuse.kernel.protocol.FuseStructs.InHeader;
import org.keelfs.fuse.kernel.protocol.FuseStructs.SetattrIn;
import org.keelfs.fuse.kernel.protocol.Opcode;
import org.keelfs.model.Caller;
import org.keelfs.model.SessionPrivileges;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Determines the credentials of the process that caused a FUSE request. Requests carry no
 * supplementary groups or capabilities, so these are read from /proc, and briefly cached, when a
 * call needs them. Thread-safe.
 */
final class Callers {
    private static final Logger LOG = LoggerFactory.getLogger(Callers.class);
    private static final int[] NO_GROUPS = {};

    /**
     * Credentials are cached for this time. A process that changes its groups or capabilities may
     * use the old ones for as long.
     */
    private static final long KEPT_NS = 100_000_000L;

    /** Processes to cache. Enough for those that are active within that time. */
    private static final int PROCESSES_MAX = 256;

    private record Known(Caller caller, long readAtNs) {}

    private final ConcurrentHashMap<Integer, Known> byProcess = new ConcurrentHashMap<>();

    private final Supplier<SessionPrivileges> privileges;
    private final AtomicBoolean hasOutsiders = new AtomicBoolean();

    Callers(Supplier<SessionPrivileges> privileges) {
        this.privileges = privileges;
    }

    /**
     * Returns the context for a call that needs only the uid and gid. An unprivileged host checks
     * permissions for these calls too, so it still gets the groups.
     */
    Call plain(Exchange x, boolean mayBlock) {
        SessionPrivileges now = privileges.get();
        if (now.isUnprivileged() && !now.isLoggedInUser()) {
            return withCredentials(x, 0, mayBlock);
        }
        return bare(x, mayBlock);
    }

    /**
     * For a close, which checks no permission. Some kernels of 2026 close files in execve(2) under
     * a lock that a read of /proc/PID/ns/user needs.
     */
    static Call bare(Exchange x, boolean mayBlock) {
        return new Call(new Caller(x.uid(), x.gid(), NO_GROUPS), x.pid(), 0, mayBlock);
    }

    /** For calls that change the namespace or attributes. */
    Call withCredentials(Exchange x, int umask, boolean mayBlock) {
        return new Call(caller(x), x.pid(), umask & 0777, mayBlock);
    }

    private Caller caller(Exchange x) {
        int[] told = groupsInRequest(x);
        // Root needs no groups. The kernel has already refused whatever root may not do.
        if (x.uid() == 0) {
            return new Caller(x.uid(), x.gid(), told);
        }
        Caller caller = ofProcess(x.pid(), x.uid(), x.gid());
        for (int group : told) {
            caller = caller.withGroup(group);
        }
        // The kernel has checked that the caller may choose the new group.
        return x.pid() == 0
                        && x.opcode() == Opcode.SETATTR
                        && (x.intAt(SetattrIn.VALID) & SetattrIn.FATTR_GID) != 0
                ? caller.withGroup(x.intAt(SetattrIn.GID))
                : caller;
    }

    /**
     * Detects applications outside this PID namespace, whose requests have pid 0. Call it only for
     * requests that the kernel never issues on its own, because those have pid 0 too.
     */
    void onProgramRequest(Exchange x) {
        if (x.pid() == 0 && !hasOutsiders.get() && !hasOutsiders.getAndSet(true)) {
            LOG.warn(
                    "Programs outside of this mount's PID namespace use it, and it cannot see their groups, capabilities and signals."
                            + " Start the mount in the PID namespace of the host (--pid=host, hostPID: true)");
        }
    }

    /** Returns whether a process outside this PID namespace has used the mount. */
    boolean hasOutsiders() {
        return hasOutsiders.get();
    }

    /**
     * With CREATE_SUPP_GROUP the request has one group: that of the parent directory, if the caller
     * is in it.
     */
    private static int[] groupsInRequest(Exchange x) {
        int at = x.bodyLength();
        int end = x.length() - InHeader.SIZE;
        while (at + Extension.HEADER_SIZE < end) {
            int bytes = x.intAt(at + Extension.BYTES);
            if (x.intAt(at + Extension.TYPE) == Extension.TYPE_GROUPS) {
                int count = x.intAt(at + Extension.GROUP_COUNT);
                var ids = new int[Math.clamp(count, 0, (end - at - Extension.GROUPS) / 4)];
                for (int i = 0; i < ids.length; i++) {
                    ids[i] = x.intAt(at + Extension.GROUPS + 4 * i);
                }
                return ids;
            }
            at += Math.max(bytes, Extension.HEADER_SIZE);
        }
        return NO_GROUPS;
    }

    private Caller ofProcess(int pid, int uid, int gid) {
        long now = System.nanoTime();
        Known known = byProcess.get(pid);
        if (known != null
                && known.caller.uid() == uid
                && known.caller.gid() == gid
                && now - known.readAtNs < KEPT_NS) {
            return known.caller;
        }
        if (byProcess.size() >= PROCESSES_MAX) {
            byProcess.clear();
        }
        Caller read = ProcessCredentials.read(pid, uid, gid);
        byProcess.put(pid, new Known(read, now));
        return read;
    }
}
