package org.keelfs.cli.pack;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.session.UnitOptions;
import org.keelfs.model.DiskClass;
import org.keelfs.model.ErasureCode;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The command-line options that define a {@link PackRule}. */
final class RuleOptions {
    /**
     * The default minimum size. In a smaller erasure-coded chunk (pack), the labels and the index
     * would consume much of the saving.
     */
    private static final long MIN_SIZE_BYTES = 1 << 20;

    @Mixin ParityOptions parity = new ParityOptions();

    @Option(
            names = "--after",
            paramLabel = "TIME",
            converter = UnitOptions.Age.class,
            description =
                    "Only files that have not changed for this time, such as 12h;"
                            + " default: 7d for `pack rule`, 0s for `pack run --parity`.")
    @Nullable Long afterMs;

    @Option(
            names = "--dedup",
            paramLabel = "PATTERN",
            arity = "0..1",
            fallbackValue = "*",
            description =
                    "Store identical chunks only once, in files whose name matches PATTERN,"
                            + " such as '*.iso'; without PATTERN in all files. May be repeated.")
    List<String> dedup = new ArrayList<>();

    @Option(
            names = "--min-size",
            paramLabel = "SIZE",
            converter = UnitOptions.PartSize.class,
            description = "Chunks with less data keep their replicas; default: 1M.")
    @Nullable Long minSizeBytes;

    /**
     * Builds the rule. Returns null if no erasure code was given, in which case all other options
     * are rejected.
     */
    @Nullable PackRule rule(String directory, Duration defaultAfter) {
        parity.refuseAlone(afterMs != null, "--after");
        parity.refuseAlone(!dedup.isEmpty(), "--dedup");
        parity.refuseAlone(minSizeBytes != null, "--min-size");
        ErasureCode code = parity.code();
        return code == null
                ? null
                : new PackRule(
                        directory,
                        Objects.requireNonNullElse(afterMs, defaultAfter.toMillis()),
                        code.toString(),
                        parity.lz4(),
                        dedup,
                        Objects.requireNonNullElse(minSizeBytes, MIN_SIZE_BYTES),
                        parity.diskClass() == DiskClass.NONE
                                ? null
                                : parity.diskClass().toString());
    }
}
