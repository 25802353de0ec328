package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.keelfs.client.activity.Processes;
import org.keelfs.model.Caller;
import org.keelfs.model.IdRanges;
import org.keelfs.model.LinuxCapability;
import org.keelfs.model.MappedIds;

/**
 * Reads from /proc the credentials of a caller that a FUSE request does not carry: its
 * supplementary groups and capabilities. Stateless.
 */
public final class ProcessCredentials {
    private static final int[] NO_GROUPS = {};
    private static final int ANCESTORS_MAX = 32;

    /**
     * The capabilities that Linux checks against the owner of a file. All others need the initial
     * user namespace.
     */
    private static final long FILE_CAPABILITIES =
            LinuxCapability.CHOWN.bit()
                    | LinuxCapability.DAC_OVERRIDE.bit()
                    | LinuxCapability.DAC_READ_SEARCH.bit()
                    | LinuxCapability.FOWNER.bit()
                    | LinuxCapability.FSETID.bit()
                    | LinuxCapability.SETFCAP.bit();

    /** A line of uid_map or gid_map (user_namespaces(7)). */
    private record Extent(int inside, int outside, int count) {}

    private ProcessCredentials() {}

    /**
     * Returns the caller with the groups and effective capabilities of a process or thread. If it
     * has exited, its request is served without them.
     *
     * @param pid 0 for a process outside this PID namespace. The kernel's check of modes and ACLs
     *     is then the only one, because only the kernel knows the groups
     */
    public static Caller read(int pid, int uid, int gid) {
        if (pid == 0) {
            return new Caller(
                    uid, gid, NO_GROUPS, LinuxCapability.DAC_OVERRIDE.bit(), MappedIds.ALL);
        }
        try {
            Map<String, String> status = Processes.status(pid);
            long capabilities = Long.parseUnsignedLong(status.getOrDefault("CapEff", "0"), 16);
            int[] groups = numbers(status.getOrDefault("Groups", ""));
            return isOfOurUsers(pid)
                    ? new Caller(uid, gid, groups, capabilities)
                    : inNamespace(pid, new Caller(uid, gid, groups, capabilities));
        } catch (IOException | NumberFormatException e) {
            return new Caller(uid, gid, NO_GROUPS);
        }
    }

    /**
     * Computes the capabilities of a caller in another user namespace. Root of a namespace gets all
     * of its capabilities, like root of the host. overlayfs acts with the capabilities of the
     * process that mounted it, which /proc does not show. That process may be root of an outer
     * namespace in which an ancestor of the caller runs.
     */
    private static Caller inNamespace(int pid, Caller caller) throws IOException {
        long capabilities = caller.capabilities() & FILE_CAPABILITIES;
        int member = pid;
        try {
            for (int at = pid, depth = 0;
                    at > 1 && depth < ANCESTORS_MAX && !isOfOurUsers(at);
                    depth++) {
                if (extents(at, "uid_map").stream()
                        .anyMatch(each -> each.inside == 0 && each.outside == caller.uid())) {
                    capabilities = FILE_CAPABILITIES;
                    member = at;
                }
                at = Integer.parseInt(Processes.status(at).getOrDefault("PPid", "0"));
            }
        } catch (IOException _) {
            // An ancestor has exited.
        }
        return new Caller(
                caller.uid(),
                caller.gid(),
                caller.groups(),
                capabilities,
                capabilities == 0
                        ? null
                        : new MappedIds(
                                outside(extents(member, "uid_map")),
                                outside(extents(member, "gid_map"))));
    }

    private static List<Extent> extents(int pid, String file) throws IOException {
        return Files.readAllLines(Path.of("/proc/" + pid, file)).stream()
                .map(line -> numbers(line.strip()))
                .map(line -> new Extent(line[0], line[1], line[2]))
                .toList();
    }

    private static IdRanges outside(List<Extent> extents) {
        return new IdRanges(
                extents.stream()
                        .map(
                                each ->
                                        new IdRanges.Range(
                                                each.outside, each.outside + each.count - 1))
                        .toList());
    }

    private static int[] numbers(String list) {
        return list.isEmpty()
                ? NO_GROUPS
                : Arrays.stream(list.split(" +")).mapToInt(Integer::parseUnsignedInt).toArray();
    }

    /** Whether the process is in our user namespace. */
    private static boolean isOfOurUsers(int pid) {
        try {
            Path namespace = Files.readSymbolicLink(Path.of("/proc/" + pid + "/ns/user"));
            return namespace.equals(Files.readSymbolicLink(Path.of("/proc/self/ns/user")));
        } catch (IOException e) {
            // An ordinary user may not be allowed to read this link, which also means no.
            return false;
        }
    }
}
