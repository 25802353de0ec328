package org.keelfs.namespace;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.keelfs.model.ChunkId;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.RemovalRow;
import org.keelfs.schema.Tables;

/** No command reads or changes more than a fixed number of rows, however large the file is. */
class CommandSizeTest extends NamespaceFixture {
    private static final int CHUNKS = 5_000;
    private static final int XATTRS = 1_000;
    private static final long SIZE = (long) CHUNKS * CHUNK_BYTES;

    /** Of one command, with everything that belongs to its inodes and directories. */
    private static final int ROWS_MAX = 64;

    /** More for each chunk that a clone puts into another file. */
    private static final int CLONED_ROWS_MAX = 16;

    /** Counts rows: each call is one, a list as many as it has. */
    private static final class RowCount implements InvocationHandler {
        private final Tables target;
        private int rows;

        RowCount(Tables target) {
            this.target = target;
        }

        @Override
        public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
            if (method.isDefault()) {
                return InvocationHandler.invokeDefault(proxy, method, arguments);
            }
            try {
                Object answer = method.invoke(target, arguments);
                rows += answer instanceof Collection<?> list ? Math.max(1, list.size()) : 1;
                return answer;
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        }
    }

    private static int rowsOf(NamespaceCommand<?> command, Tables tables, Origin origin) {
        var count = new RowCount(tables);
        Tables counted =
                (Tables)
                        Proxy.newProxyInstance(
                                Tables.class.getClassLoader(),
                                new Class<?>[] {Tables.class},
                                count);
        assertNull(command.run(counted, origin).errno(), command::toString);
        command.forEachTouched(counted, _ -> {});
        return count.rows;
    }

    private InodeId large(String name) {
        InodeId file = file(name);
        for (int i = 0; i < CHUNKS; i++) {
            ChunkId _ = putReadChunk(file, i);
        }
        for (int i = 0; i < XATTRS; i++) {
            done(setXattr(file, "user." + i, new byte[1]));
        }
        done(new WriteBackCommand(file, SIZE, 0, 0, 0, false, 0));
        return file;
    }

    @Test
    void aRemovalStaysSmallWhenItsFileIsCutAgainAndAgain() {
        InodeId file = large("f");
        done(truncate(file, 0));
        for (int i = 0; i < CHUNKS / 2; i++) {
            for (int place = i; place < i + 4; place++) {
                if (tables.chunkAt(file, place) == null) {
                    ChunkId _ = putReadChunk(file, place);
                }
            }
            done(new WriteBackCommand(file, (i + 4L) * CHUNK_BYTES, 0, 0, 0, false, 0));
            done(truncate(file, (i + 1L) * CHUNK_BYTES));
            if (i % 100 == 0) {
                InodeId _ = Removals.step(tables, new InodeId(0), 256);
            }
            RemovalRow removal = tables.removal(file);
            int cuts = removal == null ? 0 : removal.cuts().size();
            assertTrue(cuts <= 200, cuts + " after " + i);
        }
    }

    @Test
    void noCommandTouchesMoreThanAFixedNumberOfRows() {
        InodeId root = InodeId.ROOT;
        InodeId cut = large("cut");
        InodeId written = large("written");
        InodeId open = large("open");
        done(new PinCommand(open, true));
        done(unlink(root, "open"));
        large("removed");
        large("replaced");
        large("source");
        InodeId target = large("target");
        InodeId directory = directory(root, "d");
        for (int i = 0; i < XATTRS; i++) {
            done(setXattr(directory, "user." + i, new byte[1]));
        }
        List<NamespaceCommand<?>> commands =
                List.of(
                        create(root, "new", FileType.REGULAR, 0644),
                        new LinkCommand(written, root, Name.of("link")),
                        truncate(cut, SIZE / 2 + 5),
                        truncate(cut, 0),
                        truncate(cut, SIZE),
                        new SetXattrCommand(written, Name.of("user.a"), new byte[9], 0, false),
                        new RemoveXattrCommand(written, Name.of("user.a")),
                        new WriteBackCommand(written, 2 * SIZE, 7, 7, 9, true, 0),
                        new CloneCommand(written, target, 0, 5, 1, 0, 0, true),
                        new SetSharedCommand(cut, true, 1),
                        new EndConstructionCommand(directory),
                        new PinCommand(written, true),
                        new PinCommand(open, false),
                        unlink(root, "removed"),
                        rmdir(root, "d"),
                        rename(root, "source", root, "replaced"));
        Set<Class<?>> kinds = new LinkedHashSet<>();
        var origin = new Origin(SESSION, VOLUME, caller, now);
        for (NamespaceCommand<?> command : commands) {
            kinds.add(command.getClass());
            int rows = rowsOf(command, tables, origin);
            assertTrue(rows <= ROWS_MAX, command + " touches " + rows + " rows");
        }
        assertEquals(Set.of(NamespaceCommand.class.getPermittedSubclasses()), kinds);
        int whole = CloneCommand.COUNT_MAX;
        var largest = new CloneCommand(written, target, 0, 0, whole, 0, 0, true);
        int rows = rowsOf(largest, tables, origin);
        assertTrue(
                rows <= CLONED_ROWS_MAX * whole + ROWS_MAX, largest + " touches " + rows + " rows");
    }
}
