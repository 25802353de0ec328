package org.keelfs.rpc;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.keelfs.base.AtomicFile;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;

/**
 * Stores the last known list of metadata servers in a text file, so that a process can still find
 * the cluster when the server in its configuration is gone. Each line has a name, a host and a
 * port.
 */
public final class MemberList {
    private static final Pattern LINE = Pattern.compile("(?m)^([^#\\s]\\S*) (\\S+) ([0-9]{1,5})$");

    private MemberList() {}

    /**
     * Returns the path of the list for the process with this certificate: NAME.members next to
     * NAME.crt.
     */
    public static Path fileBeside(Path certificate) {
        String name = String.valueOf(certificate.getFileName()).replaceFirst("\\.crt$", "");
        return certificate.resolveSibling(name + ".members");
    }

    /**
     * Reads the name, host and port of each member. Returns an empty list if the file does not
     * exist, and skips malformed lines.
     */
    public static List<MetadataMember> read(Path file) throws IOException {
        if (!Files.exists(file)) {
            return List.of();
        }
        return LINE.matcher(Files.readString(file, StandardCharsets.ISO_8859_1))
                .results()
                .map(
                        line ->
                                MetadataMember.newBuilder()
                                        .setName(line.group(1))
                                        .setHost(line.group(2))
                                        .setPort(Integer.parseInt(line.group(3)))
                                        .build())
                .toList();
    }

    /** Replaces the list. The new one is durable on return. */
    public static void write(Path file, List<MetadataMember> members) throws IOException {
        var text = new StringBuilder("# The metadata servers. Keelfs writes this file.\n");
        for (MetadataMember each : members) {
            text.append("%s %s %d\n".formatted(each.getName(), each.getHost(), each.getPort()));
        }
        AtomicFile.write(file, text.toString().getBytes(StandardCharsets.UTF_8), "rw-r--r--");
    }
}
