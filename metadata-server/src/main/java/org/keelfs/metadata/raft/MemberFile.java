package org.keelfs.metadata.raft;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;

/**
 * The identity of a server in its Raft group. The file lies in the directory of the Raft log. A
 * server that has lost its log and its votes has therefore lost its identity too.
 *
 * @param id the server's name, a hyphen, and 16 random hexadecimal digits
 * @param group random id of the group
 */
public record MemberFile(String id, UUID group, Stage stage) {
    private static final Pattern TEXT =
            Pattern.compile(
                    "id (\\S+)\ngroup ([-0-9a-f]{36})\nstage (FOUNDING|JOINING|MEMBER|REMOVED)\n");

    /** The life of a member. */
    public enum Stage {
        /** The only member. No snapshot has the rows of its local log yet. */
        FOUNDING,
        /** The leader has not confirmed this member yet. */
        JOINING,
        MEMBER,
        REMOVED
    }

    /** The directory of all files of Raft. */
    public static Path directory(Path dataDir) {
        return dataDir.resolve("raft");
    }

    /** A Raft id that no server has had. */
    public static String newId(String name) {
        return name + "-" + HexFormat.of().toHexDigits(new SecureRandom().nextLong());
    }

    /** The name in a Raft id. */
    static String nameOf(String id) {
        return id.substring(0, Math.max(0, id.lastIndexOf('-')));
    }

    /** The file of this server, or null if the server is in no group. */
    public static @Nullable MemberFile read(Path dataDir) throws IOException {
        Path file = directory(dataDir).resolve("member");
        if (!Files.exists(file)) {
            return null;
        }
        Matcher text = TEXT.matcher(Files.readString(file, StandardCharsets.ISO_8859_1));
        if (!text.matches()) {
            throw new IOException(file + " is damaged");
        }
        return new MemberFile(
                text.group(1), UUID.fromString(text.group(2)), Stage.valueOf(text.group(3)));
    }

    /** Replaces the file. It is durable on return. */
    public void write(Path dataDir) throws IOException {
        Files.createDirectories(directory(dataDir));
        String text = "id %s\ngroup %s\nstage %s\n".formatted(id, group, stage);
        AtomicFile.write(
                directory(dataDir).resolve("member"),
                text.getBytes(StandardCharsets.UTF_8),
                "rw-------");
        AtomicFile.fsync(dataDir);
    }

    /** Returns a copy of this record with another stage. */
    public MemberFile at(Stage next) {
        return new MemberFile(id, group, next);
    }

    /** The directory that Ratis uses for the group. */
    Path storage(Path dataDir) {
        return directory(dataDir).resolve(group.toString()).toAbsolutePath();
    }
}
