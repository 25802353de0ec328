package org.keelfs.cli.session;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine.TypeConversionException;

final class UnitOptionsTest {
    @Test
    void readsRatesAndTimes() {
        assertEquals(200L << 20, new UnitOptions.Rate().convert("200M"));
        assertEquals(200L << 20, new UnitOptions.Rate().convert("200MiB"));
        assertEquals(1_500, new UnitOptions.Rate().convert("1500B"));
        assertEquals(Duration.ofMinutes(90), new UnitOptions.Time().convert("90m"));
        for (String wrong :
                List.of(
                        "",
                        "0",
                        "M",
                        "-1M",
                        "1.G",
                        "1Bi",
                        "100Mb",
                        "1G1M",
                        "1 000M",
                        "0.0G",
                        "1h",
                        "99999999999",
                        "64",
                        "0M",
                        "2T")) {
            assertThrows(
                    TypeConversionException.class,
                    () -> new UnitOptions.Rate().convert(wrong),
                    wrong);
        }
        for (String wrong :
                List.of("", "0m", "h", "12", "1y", "1M", "1h30", "30m1h", "1m1m", "-1s", "3651d")) {
            assertThrows(
                    TypeConversionException.class,
                    () -> new UnitOptions.Time().convert(wrong),
                    wrong);
        }
    }

    @Test
    void everySizeMayHaveAFractionOrABinarySuffix() {
        assertEquals(1_536L << 20, new UnitOptions.Rate().convert("1.5G"));
        assertEquals(10L << 30, new UnitOptions.DeviceSize().convert("10Gi"));
        assertEquals(1_229, new UnitOptions.Mebibytes().convert("1.2Gi"));
        assertEquals(1_536, new UnitOptions.PartSize().convert("1.5K"));
        assertEquals(0, new UnitOptions.PartSize().convert("0Mi"));
    }

    @ParameterizedTest
    @CsvSource({
        "5min, PT5M",
        "1h30m, PT90M",
        "1h 30 min, PT90M",
        "1w, P7D",
        "4 days, P4D",
        "1m500ms, PT60.5S"
    })
    void aTimeHasItsCommonSpellings(String text, Duration time) {
        assertEquals(time, new UnitOptions.Time().convert(text));
    }
}
