package org.keelfs.rpc;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Loads the {@link MemberList} of one process and saves changes to it in the background. Failure to
 * read or write the file is not an error, because the process still has its configured address.
 * Only one thread at a time may call {@link #keep}.
 */
final class StoredMembers {
    private static final Logger LOG = LoggerFactory.getLogger(StoredMembers.class);

    /** The maximum size of a group of metadata servers. */
    private static final int MEMBERS_MAX = 16;

    private static final int PORT_MAX = 65_535;

    /** How long an exiting command waits for a pending write. */
    private static final long FINISH_MS = 2_000;

    private final Path file;
    private final Executor blocking;
    private List<MetadataMember> members;
    private volatile CompletableFuture<?> written = CompletableFuture.completedFuture(null);

    StoredMembers(Path file, Executor blocking) {
        this.file = file;
        this.blocking = blocking;
        this.members = read();
    }

    /** Returns the name, host and port of each member that has a plausible address. */
    static List<MetadataMember> addresses(List<MetadataMember> members) {
        return members.stream()
                .filter(each -> !each.getHost().isEmpty())
                .filter(each -> each.getPort() > 0 && each.getPort() <= PORT_MAX)
                .limit(MEMBERS_MAX)
                .map(
                        each ->
                                MetadataMember.newBuilder()
                                        .setName(each.getName())
                                        .setHost(each.getHost())
                                        .setPort(each.getPort())
                                        .build())
                .toList();
    }

    List<MetadataMember> members() {
        return members;
    }

    /**
     * Returns the servers in all lists in the directory of this process's list. A client that is
     * seldom used can thus find the servers that were added since it last connected, if another
     * process on its host has learned of them.
     */
    List<MetadataMember> allOnHost() {
        var all = new LinkedHashSet<MetadataMember>();
        Path directory = file.toAbsolutePath().getParent();
        try (DirectoryStream<Path> lists = Files.newDirectoryStream(directory, "*.members")) {
            for (Path list : lists) {
                all.addAll(readOrEmpty(list));
            }
        } catch (IOException | DirectoryIteratorException e) {
            LOG.debug("The other lists of metadata servers cannot be found: {}", e.toString());
        }
        return List.copyOf(all);
    }

    private static List<MetadataMember> readOrEmpty(Path list) {
        try {
            return addresses(MemberList.read(list));
        } catch (IOException e) {
            LOG.debug("{} cannot be read: {}", list, e.toString());
            return List.of();
        }
    }

    /** Writes a changed list in the background. */
    void keep(List<MetadataMember> next) {
        if (!next.equals(members)) {
            members = next;
            written = written.handleAsync((_, _) -> write(next), blocking);
        }
    }

    void awaitWritten() {
        var _ =
                written.handle((_, _) -> true)
                        .completeOnTimeout(false, FINISH_MS, TimeUnit.MILLISECONDS)
                        .join();
    }

    private List<MetadataMember> read() {
        try {
            return addresses(MemberList.read(file));
        } catch (IOException e) {
            LOG.warn("The list of metadata servers cannot be read: {}", e.toString());
            return List.of();
        }
    }

    /** Returns whether the file has this list now. */
    private boolean write(List<MetadataMember> next) {
        try {
            if (!read().equals(next)) {
                MemberList.write(file, next);
            }
            return true;
        } catch (IOException e) {
            LOG.warn("The list of metadata servers cannot be stored: {}", e.toString());
            return false;
        }
    }
}
