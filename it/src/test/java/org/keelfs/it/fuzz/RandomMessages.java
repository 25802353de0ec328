package org.keelfs.it.fuzz;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.OneofDescriptor;
import com.google.protobuf.Message;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;

/**
 * Makes messages of any kind from their definitions. Most numbers are those that a server has
 * answered in a field of the same name, so the messages get past the first checks. The others are
 * at the edges of their types.
 */
final class RandomMessages {
    private static final int REMEMBERED = 12;

    private static final long[] EDGES = {
        -1,
        255,
        256,
        4_095,
        16_383,
        16_384,
        1 << 20,
        Integer.MAX_VALUE,
        Integer.MIN_VALUE,
        1L << 32,
        1L << 43,
        Long.MAX_VALUE,
        Long.MAX_VALUE - 1,
        Long.MIN_VALUE
    };

    private static final long[] MODES = {
        0100644, 0100644, 0040755, 0043777, 0120777, 0010600, 0020600
    };

    private static final List<String> NAMES =
            List.of("a", "b", "c", "d", "e", "f", "g", "h", "", ".", "..", "a/b", "\0", "\033[2J");

    private static final List<String> ATTRIBUTES =
            List.of(
                    "user.a",
                    "trusted.b",
                    "security.capability",
                    "system.posix_acl_access",
                    "system.posix_acl_default");

    /** A list with a mask: owner, one user, group, mask, others. */
    private static final ByteString ACL =
            ByteString.fromHex(
                    "0200000001000700ffffffff020005000100000004000500ffffffff10000700ffffffff20000000ffffffff");

    private final Random random;
    private final Map<String, List<Long>> known = new HashMap<>();
    private final Map<String, Object> fixed = new HashMap<>();

    RandomMessages(Random random) {
        this.random = random;
    }

    /** Fields of this name nearly always get this value from now on. */
    void fix(String field, Object value) {
        fixed.put(field, value);
    }

    /** Remembers the numbers of an answer. */
    void learn(Message answer) {
        answer.getAllFields()
                .forEach(
                        (field, value) -> {
                            for (Object each :
                                    value instanceof List<?> list ? list : List.of(value)) {
                                if (each instanceof Message inner) {
                                    learn(inner);
                                } else if (each instanceof Number number) {
                                    remember(kindOf(field), number.longValue());
                                }
                            }
                        });
    }

    private void remember(String kind, long number) {
        List<Long> numbers = known.computeIfAbsent(kind, _ -> new ArrayList<>());
        if (!numbers.contains(number)) {
            numbers.add(number);
        }
        // The first one stays: it is the root directory.
        if (numbers.size() > REMEMBERED) {
            numbers.remove(1);
        }
    }

    private static String kindOf(FieldDescriptor field) {
        return switch (field.getName()) {
            case "root", "next", "parent", "old_parent", "new_parent", "source", "target" ->
                    "inode";
            case "chunks", "dropped", "unreadable" -> "chunk";
            case "known_epoch", "sealed" -> "epoch";
            default -> field.getName();
        };
    }

    /** A message of the same kind as this one. */
    Message like(Message kind) {
        Message.Builder message = kind.newBuilderForType();
        Descriptor type = kind.getDescriptorForType();
        for (FieldDescriptor field : type.getFields()) {
            if (field.isRepeated()) {
                int count = random.nextInt(20) == 0 ? random.nextInt(30) : 1 + random.nextInt(3);
                for (int i = 0; i < count; i++) {
                    message.addRepeatedField(field, value(message, field));
                }
            } else if (field.getRealContainingOneof() == null && !isLeftOut(field)) {
                message.setField(field, value(message, field));
            }
        }
        for (OneofDescriptor choice : type.getRealOneofs()) {
            FieldDescriptor field = pick(choice.getFields());
            message.setField(field, value(message, field));
        }
        return message.build();
    }

    /** Most commands fail with these fields. */
    private boolean isLeftOut(FieldDescriptor field) {
        boolean rare =
                switch (field.getName()) {
                    case "caller", "flags", "find", "unnamed", "reclaim", "rdev", "capability" ->
                            true;
                    case "target", "inode" ->
                            field.getContainingType().getName().startsWith("Create");
                    default -> field.toProto().getProto3Optional();
                };
        return random.nextInt(100) < (rare ? 75 : 1);
    }

    private Object value(Message.Builder message, FieldDescriptor field) {
        Object usual = random.nextInt(50) == 0 ? null : fixed.get(field.getName());
        return switch (field.getJavaType()) {
            case INT -> (int) (usual instanceof Long given ? given : number(field));
            case LONG -> usual instanceof Long given ? given : Long.valueOf(number(field));
            case FLOAT -> random.nextFloat();
            case DOUBLE -> random.nextDouble();
            case BOOLEAN -> random.nextBoolean();
            case STRING -> usual instanceof String given ? given : text(field);
            case BYTE_STRING -> usual instanceof ByteString given ? given : bytes(field);
            case ENUM -> field.getEnumType().findValueByNumberCreatingIfUnknown(random.nextInt(4));
            case MESSAGE -> like(message.newBuilderForField(field).getDefaultInstanceForType());
        };
    }

    private long number(FieldDescriptor field) {
        String kind = kindOf(field);
        int choice = random.nextInt(100);
        if (choice < 8) {
            return EDGES[random.nextInt(EDGES.length)];
        }
        if (choice < 90 && kind.equals("mode")) {
            return MODES[random.nextInt(MODES.length)];
        }
        if (choice < 90 && known.containsKey(kind)) {
            List<Long> numbers = known.get(kind);
            return field.getName().endsWith("parent") && choice < 50
                    ? numbers.getFirst()
                    : pick(numbers);
        }
        return random.nextInt(4) * (kind.equals("size") ? 700_000L : 1);
    }

    private String text(FieldDescriptor field) {
        if (random.nextInt(100) == 0) {
            return "x".repeat(pick(List.of(255, 256, 4_096, 70_000)));
        }
        return pick(field.getContainingType().getName().contains("Xattr") ? ATTRIBUTES : NAMES);
    }

    private ByteString bytes(FieldDescriptor field) {
        if (!field.getName().equals("value")) {
            return ByteString.copyFromUtf8(text(field));
        }
        byte[] acl = ACL.toByteArray();
        if (random.nextBoolean()) {
            acl[random.nextInt(acl.length)] = (byte) random.nextInt();
        }
        return ByteString.copyFrom(acl);
    }

    <T> T pick(List<T> all) {
        return all.get(random.nextInt(all.size()));
    }
}
