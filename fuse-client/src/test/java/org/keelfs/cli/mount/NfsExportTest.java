package org.keelfs.cli.mount;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.keelfs.cli.output.CliException;

/** File handles of NFS clients contain the ID of their export. */
class NfsExportTest {
    private static final String NETWORK = "10.0.0.0/8";

    // These two paths have the same hash code.
    private static final Path FIRST = Path.of("/my data/Aa");
    private static final Path SECOND = Path.of("/my data/BB");

    private final List<NfsExport> both = exported(exported(List.of(), FIRST), SECOND);

    private static List<NfsExport> exported(List<NfsExport> before, Path mount) {
        return NfsExport.decode(
                NfsExport.encode(NfsExport.with(before, mount, NETWORK, false, mount)));
    }

    private static String idOf(Path mount, List<NfsExport> exports) {
        return Pattern.compile("Export_Id = (\\d+);\\s+Path = \"" + mount + "\"")
                .matcher(NfsExport.configuration(exports, "4"))
                .results()
                .findAny()
                .orElseThrow()
                .group(1);
    }

    /** Earlier releases accepted such a name. */
    @Test
    void aListWithAUnicodeLineSeparatorIsRead() {
        Path name = Path.of("/a\u2028b");
        assertEquals(name, exported(List.of(), name).getFirst().directory());
    }

    @Test
    void anExportKeepsItsIdWhenAnotherIsRemovedOrItIsChanged() {
        assertNotEquals(idOf(FIRST, both), idOf(SECOND, both));
        List<NfsExport> left = both.subList(1, 2);
        assertEquals(idOf(SECOND, both), idOf(SECOND, left));
        assertEquals(idOf(SECOND, both), idOf(SECOND, exported(left, SECOND)));
        assertEquals(both, exported(both, FIRST));
    }

    @ParameterizedTest
    @CsvSource({
        "10.0.0.0/8, 10.1.2.0/24, true",
        "10.1.2.3/32, 10.1.0.0/16, true",
        "0.0.0.0/0, fd00::/8, true",
        "fd00::/8, fd12::/16, true",
        "10.1.0.0/17, 10.1.128.0/17, false",
        "fd00::/16, fd01::/16, false",
        "10.0.0.0/8, a00::/8, false"
    })
    void noClientOfAReadOnlyExportMayWriteAboveIt(
            String writers, String readers, boolean isRefused) {
        List<NfsExport> outer = NfsExport.with(List.of(), FIRST, writers, false, FIRST);
        List<NfsExport> nested =
                NfsExport.with(outer, FIRST.resolve("below"), readers, true, FIRST);
        Executable check = () -> NfsExport.requireReadOnlyHolds(nested);
        if (isRefused) {
            assertThrows(CliException.class, check);
        } else {
            assertDoesNotThrow(check);
        }
    }

    @Test
    void aListOfAnotherFormatIsRefused() {
        assertThrows(CliException.class, () -> NfsExport.decode(NETWORK + " rw /my data\n"));
    }

    @Test
    void eachMountHasOneUuidOnAllGateways() {
        List<NfsExport> three = NfsExport.with(both, FIRST.resolve("below"), NETWORK, true, FIRST);
        assertEquals(
                NfsExport.uuids(exported(exported(List.of(), SECOND), FIRST)),
                NfsExport.uuids(three));
        assertEquals(
                2,
                NfsExport.uuids(three)
                        .lines()
                        .map(line -> line.split("-", 2)[0])
                        .distinct()
                        .count());
    }

    @Test
    void anExportOfTheLastReleaseKeepsItsHandles() {
        assertEquals(
                new NfsExport(7, FIRST, NETWORK, true, FIRST, false),
                exported(NfsExport.decode("7 " + NETWORK + " ro " + FIRST + "\n"), SECOND)
                        .getFirst());
    }
}
