package org.keelfs.fuse.kernel;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import java.nio.file.Path;
import java.util.AbstractList;
import java.util.List;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.fuse.kernel.protocol.FuseStructs.Notify;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.slf4j.LoggerFactory;

/** Notifications to the real kernel. No reader runs, so the notifier never learns of an unmount. */
@DisabledIfSystemProperty(named = "keelfs.without.mount", matches = "true")
class NotifierTest {
    private static final MountOptions OPTIONS = MountOptions.of("notifier", false);

    private final Logger logger = (Logger) LoggerFactory.getLogger(Notifier.class);
    private final ListAppender<ILoggingEvent> log = new ListAppender<>();
    private final Notifier notifier =
            new Notifier(
                    Executors.newSingleThreadExecutor(),
                    Executors.newSingleThreadExecutor(),
                    new Requests());

    @TempDir Path dir;
    private Device device;

    @BeforeEach
    void mount() {
        log.start();
        logger.addAppender(log);
        device = Mounting.mount(dir, OPTIONS);
        notifier.connect(device, KernelMount.negotiate(device, OPTIONS), Path.of("/"));
    }

    @AfterEach
    void unmount() {
        logger.detachAppender(log);
        device.close();
        Mounting.unmount(dir, true);
        assertTrue(notifier.end());
    }

    @Test
    void aNotificationAfterTheUnmountIsNoError() {
        Mounting.unmount(dir, true);
        boolean _ = notifier.invalidateAttributes(InodeId.ROOT);
        boolean _ = notifier.invalidateData(InodeId.ROOT, 0, 0);
        notifier.expireNames(InodeId.ROOT, List.of(Name.of("name")));
        assertEquals(List.of(), log.list);
    }

    @Test
    void aKernelThatCannotExpireNamesIsNotAskedTo() {
        Negotiation old = new Negotiation(31, 0, 31);
        notifier.connect(device, old, Path.of("/"));
        notifier.expireNames(
                InodeId.ROOT,
                new AbstractList<>() {
                    @Override
                    public Name get(int index) {
                        throw new AssertionError("a name was sent");
                    }

                    @Override
                    public int size() {
                        return 1;
                    }
                });
    }

    @Test
    void aMalformedNotificationStaysAnError() {
        var buffer = new NativeBuffer(NativeBuffer.PAGE);
        assertEquals(-Errno.EINVAL.number(), notifier.send(buffer, Notify.INVAL_ENTRY, 0));
    }
}
