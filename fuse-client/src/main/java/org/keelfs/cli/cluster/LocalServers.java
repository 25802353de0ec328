package org.keelfs.cli.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.rpc.MemberList;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;

/**
 * Determines the metadata servers of a local cluster from their files, so that no server needs to
 * be running. A removed server keeps its files, and its name is not reused.
 */
final class LocalServers {
    private static final String KIND = "metadata";

    private final LocalCluster cluster;

    LocalServers(LocalCluster cluster) {
        this.cluster = cluster;
    }

    /** The servers that should run: the members, and those that have yet to add themselves. */
    List<String> present() throws IOException {
        List<String> members = members();
        return cluster.files().names(KIND).stream()
                .filter(name -> members.contains(name) || !hasDatabase(name))
                .toList();
    }

    /**
     * The present servers, and names for as many new ones as are missing.
     *
     * @param count 0: as many as there are, and at least one
     */
    List<String> grownTo(int count) throws IOException {
        var names = new ArrayList<>(present());
        if (count != 0 && count < names.size()) {
            throw new CliException(
                    ExitCode.USAGE,
                    "%s has %d metadata servers: `keelfs metadata remove NAME` removes one"
                            .formatted(cluster.directory(), names.size()));
        }
        List<String> configured = cluster.files().names(KIND);
        int last =
                configured.isEmpty()
                        ? 0
                        : Integer.parseInt(configured.getLast().substring(KIND.length()));
        while (names.size() < Math.max(1, count)) {
            names.add(KIND + ++last);
        }
        return names;
    }

    /**
     * The members in the newest list that a server has stored. Without a list the first server is
     * alone.
     */
    List<String> members() throws IOException {
        List<String> configured = cluster.files().names(KIND);
        List<String> members = configured.stream().limit(1).toList();
        FileTime newest = FileTime.fromMillis(0);
        for (String name : configured) {
            Path file = memberList(name);
            if (hasDatabase(name)
                    && Files.exists(file)
                    && Files.getLastModifiedTime(file).compareTo(newest) > 0) {
                newest = Files.getLastModifiedTime(file);
                members = MemberList.read(file).stream().map(MetadataMember::getName).toList();
            }
        }
        return members;
    }

    /** Whether a server is still a member of the group, but has lost its database. */
    boolean isWiped(String name) throws IOException {
        List<String> members = members();
        return members.size() > 1 && members.contains(name) && !hasDatabase(name);
    }

    /** Whether the replicated log has recorded the ports of a server. */
    boolean hasFixedPorts(String name) {
        return Files.exists(path(name, "data-dir").resolve("raft"));
    }

    /**
     * Gives a server that is not yet a member the addresses of the members, so that it can add
     * itself.
     */
    void maybeIntroduce(String name) throws IOException {
        List<String> members = members();
        if (members.contains(name) || hasDatabase(name)) {
            return;
        }
        MemberList.write(
                memberList(name),
                cluster.files().names(KIND).stream()
                        .filter(members::contains)
                        .map(this::member)
                        .toList());
    }

    private MetadataMember member(String name) {
        ConfigFiles.Metadata address = cluster.metadataAddress(name);
        return MetadataMember.newBuilder()
                .setName(name)
                .setHost(address.host())
                .setPort(address.port())
                .build();
    }

    private boolean hasDatabase(String name) {
        return Files.exists(path(name, "data-dir").resolve("store"));
    }

    private Path memberList(String name) {
        return MemberList.fileBeside(path(name, "cert"));
    }

    private Path path(String name, String setting) {
        return Path.of(ConfigFiles.setting(cluster.paths().config(name), setting));
    }
}
