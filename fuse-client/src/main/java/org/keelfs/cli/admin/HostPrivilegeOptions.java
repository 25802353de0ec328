package org.keelfs.cli.admin;

import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.model.IdRanges;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.MetadataProto.RightsValue;
import picocli.CommandLine.Option;

/**
 * The options that set a host's permissions: its role, and the user and group ids that it may act
 * as.
 */
public final class HostPrivilegeOptions {
    /** The limit of the protocol messages. */
    private static final int RANGES_MAX = 64;

    @Option(
            names = "--role",
            paramLabel = "ROLE",
            description =
                    "reader, writer or root. The servers check no permissions for the role root.")
    @Nullable VolumeRole role;

    @Option(
            names = "--uids",
            paramLabel = "RANGES",
            description =
                    "Users that a reader or writer may speak for, for example 1000-1999,5000.")
    @Nullable String uids;

    @Option(
            names = "--gids",
            paramLabel = "RANGES",
            description = "The same for groups; default: the numbers of --uids.")
    @Nullable String gids;

    /**
     * Returns the permissions that the options request, or null if none of the options is given.
     */
    public @Nullable RightsValue value() {
        if (role == null && uids == null && gids == null) {
            return null;
        }
        if (role == null) {
            throw new CliException(ExitCode.USAGE, "--uids and --gids need --role");
        }
        if (role == VolumeRole.ROOT ? uids != null || gids != null : uids == null) {
            throw new CliException(
                    ExitCode.USAGE,
                    "the roles reader and writer need --uids, and root takes no ids");
        }
        IdRanges users = uids == null ? IdRanges.NONE : parse(uids);
        return PrivilegesCodec.encode(
                new SessionPrivileges(role, users, gids == null ? users : parse(gids), null));
    }

    private static IdRanges parse(String text) {
        String[] parts = text.split(",", -1);
        if (parts.length > RANGES_MAX) {
            throw new CliException(
                    ExitCode.USAGE, "a host has at most " + RANGES_MAX + " ranges of ids");
        }
        return new IdRanges(Stream.of(parts).map(HostPrivilegeOptions::range).toList());
    }

    private static IdRanges.Range range(String text) {
        String[] ends = text.split("-", 2);
        try {
            var range =
                    new IdRanges.Range(
                            Integer.parseUnsignedInt(ends[0]),
                            Integer.parseUnsignedInt(ends[ends.length - 1]));
            if (range.count() > 0 && range.first() != 0) {
                return range;
            }
        } catch (NumberFormatException e) {
            // The message below covers this case too.
        }
        throw new CliException(
                ExitCode.USAGE, "'" + text + "' is not a range of ids above 0, such as 1000-1999");
    }
}
