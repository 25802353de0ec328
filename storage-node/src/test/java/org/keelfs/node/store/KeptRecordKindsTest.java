package org.keelfs.node.store;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The log stores the ordinal of a record's kind, so a new kind goes to the end of the enum. */
final class KeptRecordKindsTest {
    private static final List<String> RELEASED =
            List.of(
                    "STATE",
                    "PUT",
                    "STAGE",
                    "INSTALL",
                    "TOMBSTONE",
                    "DROP",
                    "FLOOR",
                    "MOVE",
                    "COMMIT_MARK",
                    "UNSTAGE",
                    "PACKED",
                    "SHARE",
                    "MERGE");

    @Test
    void noKindOfTheLastReleaseHasAnotherNumber() {
        assertEquals(
                RELEASED,
                Stream.of(LogRecord.Kind.values()).map(Enum::name).limit(RELEASED.size()).toList());
    }
}
