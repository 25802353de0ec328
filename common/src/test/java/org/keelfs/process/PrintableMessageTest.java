package org.keelfs.process;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class PrintableMessageTest {
    @Test
    void aNameForgesNoLineAndControlsNoTerminal() {
        String name = "evil\033[2J\n2030-01-01 ERROR" + (char) 0x9b + (char) 0x202e + "ä";
        LoggerFactory.getLogger(PrintableMessageTest.class)
                .error("name {}", name, new IOException(name));
        String log = RecentLog.read();
        assertTrue(log.contains("name evil\\x1b[2J\\x0a2030-01-01 ERROR\\x9b\\" + "u202eä\n"), log);
        assertTrue(log.contains("java.io.IOException: evil"), log);
        assertFalse(log.contains("\033") || log.contains("\n2030"), log);
    }
}
