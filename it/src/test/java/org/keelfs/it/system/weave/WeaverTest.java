package org.keelfs.it.system.weave;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A JDK whose internals have changed must stop the simulator with one clear line. */
final class WeaverTest {
    private static final String UNSUPPORTED =
            "the simulator does not support JDK " + Runtime.version() + ": ";

    @TempDir Path base;

    @Test
    void aMissingMethodIsNamed() {
        var refusal = assertThrows(WeavingException.class, () -> Weaver.weaveJdk(base));
        assertEquals(UNSUPPORTED + "it has no java/lang/Thread.alive/0", refusal.getMessage());
    }

    @Test
    void anUnknownFormatOfClassFilesGivesOneLine() throws IOException {
        Files.writeString(
                Files.createDirectories(base.resolve("java/lang")).resolve("Thread.class"),
                "new format");
        String message =
                assertThrows(WeavingException.class, () -> Weaver.weaveJdk(base)).getMessage();
        assertTrue(message.startsWith(UNSUPPORTED) && message.lines().count() == 1, message);
    }
}
