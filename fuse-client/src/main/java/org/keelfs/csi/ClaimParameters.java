package org.keelfs.csi;

import static org.keelfs.csi.CsiCalls.failure;
import static org.keelfs.csi.CsiCalls.requireArgument;

import io.grpc.Status;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * The parameters with which a claim was created. Those that matter later are stored in extended
 * attributes of its directory. Any of them may be absent.
 */
record ClaimParameters(Map<String, String> values) {
    static final ClaimParameters NONE = new ClaimParameters(Map.of());

    /** The parameter of a storage class for how long its claims are kept after their deletion. */
    static final String KEEP_DELETED = "keepDeleted";

    // csi-provisioner adds these two with --extra-create-metadata.
    private static final String NAMESPACE = "csi.storage.k8s.io/pvc/namespace";
    private static final String NAME = "csi.storage.k8s.io/pvc/name";

    private static final Map<String, Name> ATTRIBUTES =
            Map.of(
                    KEEP_DELETED, Name.of("user.keelfs.csi.keep-deleted"),
                    NAMESPACE, Name.of("user.keelfs.csi.namespace"),
                    NAME, Name.of("user.keelfs.csi.name"));

    private static final Duration KEPT_MAX = Duration.ofDays(3650);

    /** Takes the parameters from the extended attributes of a claim's directory. */
    static ClaimParameters of(Map<Name, byte[]> xattrs) {
        var values = new HashMap<String, String>();
        ATTRIBUTES.forEach(
                (key, attribute) -> {
                    if (xattrs.get(attribute) instanceof byte[] value) {
                        values.put(key, new String(value, StandardCharsets.UTF_8));
                    }
                });
        return new ClaimParameters(values);
    }

    void store(Volume volume, InodeId directory) {
        ATTRIBUTES.forEach(
                (key, attribute) -> {
                    if (values.get(key) instanceof String value) {
                        byte[] bytes = value.getBytes(StandardCharsets.UTF_8);
                        volume.files()
                                .setXattr(volume.call(), directory, attribute, bytes, 0, false);
                    }
                });
    }

    @Nullable String namespace() {
        return values.get(NAMESPACE);
    }

    @Nullable String name() {
        return values.get(NAME);
    }

    /** How long the claim is kept after its deletion. Throws INVALID_ARGUMENT for a bad value. */
    Duration keptFor(ToLongFunction<String> parseMs) {
        try {
            var time =
                    Duration.ofMillis(parseMs.applyAsLong(values.getOrDefault(KEEP_DELETED, "0d")));
            requireArgument(time.compareTo(KEPT_MAX) <= 0, KEEP_DELETED + " may be at most 3650d");
            return time;
        } catch (IllegalArgumentException e) {
            throw failure(Status.INVALID_ARGUMENT, KEEP_DELETED + ": " + e.getMessage());
        }
    }
}
