package org.keelfs.cli.pack;

import org.jspecify.annotations.Nullable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.UnitOptions;
import org.keelfs.model.DiskClass;
import org.keelfs.model.ErasureCode;
import picocli.CommandLine.Option;

/**
 * The options that choose the erasure code, the compression and the disk class of erasure-coded
 * chunks (packs).
 */
public final class ParityOptions {
    @Option(
            names = "--parity",
            paramLabel = "xor|K+M",
            converter = UnitOptions.CodeConverter.class,
            description =
                    "Store K data and M parity fragments instead of replicas, such as 4+2; xor is 2+1.")
    @Nullable ErasureCode code;

    @Option(names = "--lz4", description = "Compress; needs --parity.")
    boolean lz4;

    @Option(
            names = "--class",
            paramLabel = "CLASS",
            converter = UnitOptions.ClassConverter.class,
            description =
                    "Disk class for the fragments: nvme, ssd or hdd; default: that of the volume. Needs --parity.")
    DiskClass diskClass = DiskClass.NONE;

    /**
     * Returns the erasure code, or null if none was given, in which case {@code --lz4} is rejected.
     */
    public @Nullable ErasureCode code() {
        refuseAlone(lz4, "--lz4");
        refuseAlone(diskClass != DiskClass.NONE, "--class");
        return code;
    }

    public DiskClass diskClass() {
        return diskClass;
    }

    public boolean lz4() {
        return lz4;
    }

    /** Throws if an option is given without {@code --parity}. */
    public void refuseAlone(boolean isGiven, String option) {
        if (isGiven && code == null) {
            throw new CliException(
                    ExitCode.USAGE,
                    option + " needs --parity, such as --parity xor or --parity 4+2");
        }
    }
}
