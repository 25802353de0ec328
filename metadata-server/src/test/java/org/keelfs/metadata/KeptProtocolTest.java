package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.keelfs.metadata.tables.Family;
import org.keelfs.model.VolumeRole;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.ReplicaState;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.Counter;
import org.keelfs.schema.QuotaAccount;

/**
 * The numbers of calls, fields, constants and key prefixes keep their meaning for ever. The kept
 * list only grows: a release appends {@code target/protocol.txt} of this module to it. Only a line
 * on a call, or on the handover of a mount, may be marked as retired, because everything else may
 * be stored.
 */
final class KeptProtocolTest {
    private static final Path MODULE =
            Path.of(System.getProperty("keelfs.root", ".."), "metadata-server");
    private static final Pattern OUTER_CLASS =
            Pattern.compile("java_package = \"(.*)\";\\s+option java_outer_classname = \"(.*)\"");

    private static final String RETIRED = "retired ";

    private static final Pattern OF_CALL =
            Pattern.compile(
                    "(Rpc|[\\w.]+(Request|Reply|ServerSecrets|Estate|EstateLocks|InheritedLease|ReleasedSession|InodeInUse|OwnedValues|LocksOfInode|LockingHandle)) [0-9]+ ");

    private final Set<String> present = new TreeSet<>();

    @Test
    void noNumberOfAnyReleaseHasChanged() throws Exception {
        try (Stream<Path> files = Files.list(MODULE.resolveSibling("common/src/main/proto"))) {
            for (Path file : files.toList()) {
                FileDescriptor messages = descriptorOf(file);
                messages.getMessageTypes().forEach(this::addMessage);
                messages.getEnumTypes().forEach(this::addConstants);
            }
        }
        for (Rpc<?, ?> method : Rpcs.all()) {
            present.add("Rpc " + method.number() + " " + method);
        }
        addOrdinals(RpcStatus.values());
        addOrdinals(Family.values());
        addOrdinals(Counter.values());
        addOrdinals(VolumeRole.values());
        addOrdinals(QuotaAccount.Kind.values());
        addOrdinals(RegisterReply.Reason.values());
        addOrdinals(ReplicaState.Status.values());
        for (String type : List.of("Keys", "StoredAudit", "StoredNodeSets", "StoredPacks")) {
            addKeyPrefixes(Class.forName("org.keelfs.metadata.tables." + type));
        }
        List<String> kept = Files.readAllLines(MODULE.resolve("src/test/resources/protocol.txt"));
        Files.write(
                Files.createDirectories(MODULE.resolve("target")).resolve("protocol.txt"),
                present.stream().filter(line -> !kept.contains(line)).toList());

        assertEquals(List.of(), kept.stream().filter(line -> !holds(line)).toList());
    }

    /** A line in use must be unchanged. The number of a retired one must stay unused. */
    private boolean holds(String line) {
        if (!line.startsWith(RETIRED)) {
            return present.contains(line);
        }
        Matcher number = OF_CALL.matcher(line.substring(RETIRED.length()));
        return number.lookingAt()
                && present.stream().noneMatch(other -> other.startsWith(number.group()));
    }

    private static FileDescriptor descriptorOf(Path file)
            throws IOException, ReflectiveOperationException {
        var names = OUTER_CLASS.matcher(Files.readString(file)).results().findFirst().orElseThrow();
        Class<?> outer = Class.forName(names.group(1) + "." + names.group(2));
        return (FileDescriptor) outer.getMethod("getDescriptor").invoke(null);
    }

    private void addMessage(Descriptor message) {
        for (FieldDescriptor field : message.getFields()) {
            String type =
                    switch (field.getType()) {
                        case MESSAGE -> field.getMessageType().getName();
                        case ENUM -> field.getEnumType().getName();
                        default -> field.getType().name().toLowerCase(Locale.ROOT);
                    };
            present.add(
                    "%s %d %s %s%s"
                            .formatted(
                                    message.getFullName(),
                                    field.getNumber(),
                                    field.getName(),
                                    type,
                                    field.isRepeated() ? "[]" : ""));
        }
        message.getNestedTypes().forEach(this::addMessage);
        message.getEnumTypes().forEach(this::addConstants);
    }

    private void addConstants(EnumDescriptor type) {
        for (var value : type.getValues()) {
            present.add(type.getFullName() + " " + value.getNumber() + " " + value.getName());
        }
    }

    /** Adds the constants of one byte. Each begins the keys of a table. */
    private void addKeyPrefixes(Class<?> type) throws IllegalAccessException {
        for (Field field : type.getDeclaredFields()) {
            if (Modifier.isStatic(field.getModifiers())) {
                field.setAccessible(true);
                Object value = field.get(null);
                if (value instanceof byte[] key && key.length == 1) {
                    value = key[0];
                }
                if (value instanceof Byte prefix) {
                    present.add(type.getSimpleName() + " " + prefix + " " + field.getName());
                }
            }
        }
    }

    @SuppressWarnings("EnumOrdinal") // These ordinals are on the wire or in stores.
    private void addOrdinals(Enum<?>[] values) {
        for (Enum<?> value : values) {
            present.add(
                    value.getDeclaringClass().getSimpleName()
                            + " "
                            + value.ordinal()
                            + " "
                            + value);
        }
    }
}
