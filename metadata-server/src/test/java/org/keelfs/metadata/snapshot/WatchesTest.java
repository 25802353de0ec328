package org.keelfs.metadata.snapshot;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;

import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.keelfs.audit.AuditContext;
import org.keelfs.base.Clock;
import org.keelfs.metadata.namespace.RootDirectory;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.metadata.transaction.CommandObserver;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.Origin;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.ChangeProto.WatchEvent;
import org.keelfs.wire.proto.ChangeProto.WatchReply;
import org.keelfs.wire.proto.ChangeProto.WatchRequest;
import org.keelfs.wire.proto.MetadataProto.CommandResult;

/** The rings of events. */
final class WatchesTest {
    private final Watches watches = new Watches(Clock.SYSTEM);
    private final AuditContext stamp = new AuditContext("host", 1);
    private final Tables tables = StoredTables.inMemory();
    private final WatchRequest.Builder place = WatchRequest.newBuilder();

    @BeforeEach
    void makeVolume() {
        tables.putVolume(new VolumeRow(1, "v", 1 << 20, 3, new byte[0], InodeId.ROOT));
    }

    private void create(int count, boolean written) {
        CommandObserver observer = watches.observer(1, stamp);
        var issued =
                new IssuedCommand(
                        Caller.ROOT,
                        1,
                        CreateCommand.of(InodeId.ROOT, Name.of("n".repeat(255)), 0100644));
        for (int i = 0; i < count; i++) {
            observer.onCommand(
                    tables, SessionPrivileges.ROOT, issued, CommandResult.getDefaultInstance());
        }
        observer.onEnd(written);
    }

    private List<WatchEvent.Action> read() {
        WatchReply.Builder reply = watches.read(1, place.build());
        place.setRing(reply.getRing()).setNext(reply.getNext());
        return reply.getEventsList().stream().map(WatchEvent::getAction).toList();
    }

    @Test
    void onlyAWatchedVolumeHasEvents() {
        assertEquals(List.of(), read());
        assertSame(CommandObserver.NONE, watches.observer(2, stamp));
        assertNotSame(CommandObserver.NONE, watches.observer(1, stamp));
    }

    @Test
    void aSlowReaderIsToldOfTheLossAndGoesOn() {
        read();
        for (int i = 0; i < 80; i++) {
            create(1000, true);
        }
        assertEquals(List.of(WatchEvent.Action.LOST), read());
        create(1, true);
        assertEquals(List.of(WatchEvent.Action.CREATE), read());
        assertEquals(List.of(), read());
    }

    @Test
    void aFileWithTooManyNamesEndsInALoss() {
        var _ = RootDirectory.create(tables, 1, 0, 0, 0777, 1);
        var origin = new Origin(new SessionId(1), 1, Caller.ROOT, 1);
        InodeId file =
                CreateCommand.of(InodeId.ROOT, Name.of("file"), 0100644)
                        .run(tables, origin)
                        .inodeOrThrow()
                        .inode();
        for (int i = 0; i < 64; i++) {
            var _ =
                    new LinkCommand(file, InodeId.ROOT, Name.of("link" + i))
                            .run(tables, origin)
                            .orThrow();
        }
        read();
        CommandObserver observer = watches.observer(1, stamp);
        observer.onCommand(
                tables,
                SessionPrivileges.ROOT,
                new IssuedCommand(Caller.ROOT, 1, SetAttributesCommand.truncate(file, 0)),
                CommandResult.getDefaultInstance());
        observer.onEnd(true);
        assertEquals(
                List.of(WatchEvent.Action.WRITE, WatchEvent.Action.LOST),
                read().stream().skip(63).toList());
    }

    @Test
    void aRecordThatFailedShowsNoEvent() {
        read();
        create(2, false);
        assertEquals(List.of(WatchEvent.Action.LOST), read());
    }
}
