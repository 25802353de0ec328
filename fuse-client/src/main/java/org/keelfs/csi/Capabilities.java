package org.keelfs.csi;

import static org.keelfs.csi.CsiCalls.requireArgument;

import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.stream.Stream;
import org.keelfs.client.api.AtimePolicy;
import org.keelfs.csi.proto.CsiProto.VolumeCapability;
import org.keelfs.csi.proto.CsiProto.VolumeCapability.AccessMode.Mode;
import org.keelfs.fuse.kernel.MountFlag;

/**
 * Checks the volume capabilities of a CSI request (access mode, access type and mount options)
 * against what the driver supports. Stateless.
 */
final class Capabilities {
    private static final Map<String, MountFlag> FLAGS =
            Map.of(
                    "ro", MountFlag.RO,
                    "nosuid", MountFlag.NOSUID,
                    "nodev", MountFlag.NODEV,
                    "noexec", MountFlag.NOEXEC,
                    "noatime", MountFlag.NOATIME,
                    "nodiratime", MountFlag.NODIRATIME);

    /** Parameters with this prefix come from the sidecars, and not from the user. */
    private static final String RESERVED = "csi.storage.k8s.io/";

    private Capabilities() {}

    /** Throws INVALID_ARGUMENT if the list is empty, or a capability lacks a required field. */
    static void requireComplete(List<VolumeCapability> capabilities) {
        requireArgument(!capabilities.isEmpty(), "the volume capabilities are missing");
        for (VolumeCapability each : capabilities) {
            requireArgument(
                    each.hasAccessMode() && (each.hasMount() || each.hasBlock()),
                    "a volume capability needs an access mode and an access type");
        }
    }

    /** Returns why the driver does not support one of these capabilities, if that is so. */
    static Optional<String> obstacle(List<VolumeCapability> capabilities) {
        return capabilities.stream().flatMap(each -> obstacle(each).stream()).findFirst();
    }

    private static Optional<String> obstacle(VolumeCapability capability) {
        Mode mode = capability.getAccessMode().getMode();
        String type = capability.getMount().getFsType();
        if (capability.hasBlock()) {
            return Optional.of("Keelfs has no block volumes: use volumeMode Filesystem");
        }
        if (mode == Mode.UNKNOWN || mode == Mode.UNRECOGNIZED) {
            return Optional.of("the access mode is not supported");
        }
        if (!type.isEmpty() && !type.equals("keelfs")) {
            return Optional.of("the fsType must be empty or keelfs, and not " + type);
        }
        return options(capability)
                .filter(option -> !FLAGS.containsKey(option) && !option.equals("rw"))
                .findFirst()
                .map(
                        option ->
                                "the mount option '%s' cannot differ between the volumes of a node; a volume may have ro, nosuid, nodev, noexec, noatime and nodiratime"
                                        .formatted(option.split("=", 2)[0]));
    }

    private static Stream<String> options(VolumeCapability capability) {
        return capability.getMount().getMountFlagsList().stream()
                .flatMap(flags -> Stream.of(flags.split(",")));
    }

    /** The flags of the bind mount for a supported capability. */
    static Set<MountFlag> flags(VolumeCapability capability, boolean isReadOnly) {
        var flags = EnumSet.noneOf(MountFlag.class);
        options(capability).filter(FLAGS::containsKey).map(FLAGS::get).forEach(flags::add);
        Mode mode = capability.getAccessMode().getMode();
        if (isReadOnly
                || mode == Mode.SINGLE_NODE_READER_ONLY
                || mode == Mode.MULTI_NODE_READER_ONLY) {
            flags.add(MountFlag.RO);
        }
        return flags;
    }

    /** Which reads through a bind mount with these flags change access times. */
    static AtimePolicy atimes(Set<MountFlag> flags) {
        if (flags.contains(MountFlag.NOATIME)) {
            return AtimePolicy.NONE;
        }
        return flags.contains(MountFlag.NODIRATIME)
                ? AtimePolicy.NOT_OF_DIRECTORIES
                : AtimePolicy.ALL;
    }

    /** The fsGroup of the pod, if it has one. Throws INVALID_ARGUMENT unless it is a group ID. */
    static OptionalInt group(VolumeCapability capability) {
        String group = capability.getMount().getVolumeMountGroup();
        if (group.isEmpty()) {
            return OptionalInt.empty();
        }
        requireArgument(
                group.matches("[0-9]{1,10}") && Long.parseLong(group) <= Integer.MAX_VALUE,
                "the mount group must be a number up to 2147483647, and not " + group);
        return OptionalInt.of(Integer.parseInt(group));
    }

    /**
     * Returns why the driver refuses the parameters of a class, if it does.
     *
     * @param known the parameters that this kind of class may have
     */
    static Optional<String> obstacle(Map<String, String> parameters, String... known) {
        return parameters.keySet().stream()
                .filter(key -> !key.startsWith(RESERVED) && !List.of(known).contains(key))
                .findFirst()
                .map(
                        key ->
                                "the driver has no parameter '%s' for this class; it has %s"
                                        .formatted(
                                                key,
                                                known.length == 0
                                                        ? "none"
                                                        : String.join(", ", known)));
    }
}
