package org.keelfs.metadata.tables;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.ConstructionMark;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.GarbageRow;
import org.keelfs.schema.InodePool;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.InodeStamps;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.RemovalRow;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.VolumeRow;
import org.keelfs.schema.proto.Rows;

/**
 * Random rows, there and back. Reflection fills and compares the records, so a new field of a row
 * fails here until its message has the field too.
 */
class RowMessagesTest {
    private static final int ROUNDS = 500;

    private static final List<Trip<?>> TRIPS =
            List.of(
                    new Trip<>(
                            InodeRow.class,
                            row -> RowMessages.inode(row.id(), RowMessages.encode(row))),
                    new Trip<>(
                            EntryRow.class,
                            row ->
                                    RowMessages.entryByName(
                                            row.name(), RowMessages.encodeByName(row))),
                    new Trip<>(
                            EntryRow.class,
                            row ->
                                    RowMessages.entryByPosition(
                                            row.position(), RowMessages.encodeByPosition(row))),
                    new Trip<>(
                            ChunkMapEntry.class,
                            row -> RowMessages.mapEntry(row.index(), RowMessages.encode(row))),
                    new Trip<>(
                            RemovalRow.class,
                            row -> RowMessages.removal(row.inode(), RowMessages.encode(row))),
                    new Trip<>(
                            ChunkRow.class,
                            row -> RowMessages.chunk(row.id(), RowMessages.encode(row))),
                    new Trip<>(
                            GarbageRow.class,
                            row -> RowMessages.garbage(row.chunk(), RowMessages.encode(row))),
                    new Trip<>(
                            SessionRow.class,
                            row -> RowMessages.session(row.id(), RowMessages.encode(row))),
                    new Trip<>(
                            VolumeRow.class,
                            row -> RowMessages.volume(row.id(), RowMessages.encode(row))),
                    new Trip<>(
                            RevocationRow.class,
                            row -> RowMessages.revocation(RowMessages.encode(row))),
                    new Trip<>(
                            NodeRow.class,
                            row -> RowMessages.node(row.id(), RowMessages.encode(row))));

    private final Random random = new Random(3);

    private record Trip<R>(Class<R> type, UnaryOperator<R> thereAndBack) {
        R of(Object row) {
            return thereAndBack.apply(type.cast(row));
        }
    }

    @Test
    void everyFieldOfEveryRowComesBack() throws ReflectiveOperationException {
        for (Trip<?> trip : TRIPS) {
            for (int i = 0; i < ROUNDS; i++) {
                Object row = any(trip.type());
                assertSameFields(row, trip.of(row), trip.type().getSimpleName());
            }
        }
    }

    @Test
    void everyKindOfRowMakesTheTrip() {
        Set<Object> encoded =
                Stream.of(RowMessages.class.getDeclaredMethods())
                        .filter(method -> method.getName().startsWith("encode"))
                        .map(method -> method.getParameterTypes()[0])
                        .collect(Collectors.toSet());
        assertEquals(encoded, TRIPS.stream().map(Trip::type).collect(Collectors.toSet()));
    }

    /**
     * Release 0.3.0 recorded a lock only in these fields, for sessions that may still be suspended.
     */
    @Test
    void aStampOfFormat13CountsAsALock() {
        var row =
                Rows.Inode.newBuilder()
                        .setType(FileType.REGULAR.direntType())
                        .setTouchedAt(9)
                        .setWrittenBefore(2);
        assertEquals(
                new InodeStamps(9, 7, 9, 7),
                RowMessages.inode(InodeId.ROOT, row.build().toByteArray()).stamps());
    }

    @Test
    void aDamagedRowIsRefused() {
        byte[] whole = RowMessages.encode(new VolumeRow(1, "v", 1, 3, new byte[9], InodeId.ROOT));
        byte[] cut = Arrays.copyOf(whole, whole.length - 5);
        assertThrows(IllegalStateException.class, () -> RowMessages.volume(1, cut));
        assertThrows(
                IllegalStateException.class, () -> RowMessages.inode(InodeId.ROOT, new byte[0]));
    }

    private static void assertSameFields(Object expected, Object actual, String path)
            throws ReflectiveOperationException {
        if (expected instanceof byte[] bytes) {
            assertArrayEquals(bytes, (byte[]) actual, path);
        } else if (expected instanceof List<?> list && actual instanceof List<?> other) {
            assertEquals(list.size(), other.size(), path);
            for (int i = 0; i < list.size(); i++) {
                assertSameFields(list.get(i), other.get(i), path + "[" + i + "]");
            }
        } else if (expected instanceof Record && actual != null) {
            for (RecordComponent field : expected.getClass().getRecordComponents()) {
                assertSameFields(
                        field.getAccessor().invoke(expected),
                        field.getAccessor().invoke(actual),
                        path + "." + field.getName());
            }
        } else {
            assertEquals(expected, actual, path);
        }
    }

    private Object any(Type type) throws ReflectiveOperationException {
        if (type instanceof ParameterizedType list && list.getRawType().equals(List.class)) {
            List<Object> elements = new ArrayList<>();
            for (int left = random.nextInt(4); left > 0; left--) {
                elements.add(any(list.getActualTypeArguments()[0]));
            }
            return elements;
        }
        Class<?> kind = (Class<?>) type;
        if (kind.isEnum()) {
            return kind.getEnumConstants()[random.nextInt(kind.getEnumConstants().length)];
        }
        return switch (kind.getSimpleName()) {
            case "long" -> anyLong();
            case "int", "Integer" -> (int) anyLong();
            case "boolean" -> random.nextBoolean();
            case "byte[]" -> anyBytes();
            case "String" -> random.nextInt(4) == 0 ? "" : "zażółć" + anyLong();
            case "ConstructionMark" ->
                    new ConstructionMark(new SessionId(anyLong() | 1), new InodeId(anyLong()));
            case "Name" -> Name.of(anyBytes());
            case "ReplicaSet" ->
                    new ReplicaSet(List.of(new NodeId(1), new NodeId(2 + random.nextInt(1000))));
            default -> anyRecord(kind);
        };
    }

    private Object anyRecord(Class<?> kind) throws ReflectiveOperationException {
        assertTrue(kind.isRecord(), () -> "this test makes no values of " + kind);
        RecordComponent[] fields = kind.getRecordComponents();
        var types = new Class<?>[fields.length];
        var values = new Object[fields.length];
        for (int i = 0; i < fields.length; i++) {
            boolean nullable = fields[i].getAnnotatedType().isAnnotationPresent(Nullable.class);
            types[i] = fields[i].getType();
            values[i] = nullable && random.nextBoolean() ? null : any(fields[i].getGenericType());
        }
        if (kind.equals(InodePool.class)) {
            Arrays.sort(values); // A pool refuses ranges that are out of order.
        }
        return kind.getConstructor(types).newInstance(values);
    }

    /** Any 64 bits; often 0, which a message leaves out, or small, or all ones. */
    private long anyLong() {
        return switch (random.nextInt(5)) {
            case 0 -> 0;
            case 1 -> random.nextInt(200);
            case 2 -> -1L >>> random.nextInt(64);
            default -> random.nextLong();
        };
    }

    private byte[] anyBytes() {
        byte[] bytes = new byte[random.nextInt(4) == 0 ? 0 : random.nextInt(300)];
        random.nextBytes(bytes);
        return bytes;
    }
}
