package org.keelfs.cli.files;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.keelfs.audit.AuditTexts;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.VolumePath;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs ls}. */
@Command(
        name = "ls",
        footer = "%nExample: keelfs ls -l /docs",
        description = "Lists a directory of a volume, without a mount.")
public final class LsCommand implements Callable<Integer> {
    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Parameters(
            arity = "0..1",
            paramLabel = "PATH",
            defaultValue = "/",
            description = VolumePath.HELP + "; default: ${DEFAULT-VALUE}.")
    String path = "/";

    @Option(names = "-l", description = "With type, permissions, owner, size and time.")
    boolean withAttributes;

    @Mixin final JsonOption json = new JsonOption();

    /**
     * @param mode permission bits
     */
    private record Row(String name, String type, int mode, long size, String modified) {}

    @Override
    public Integer call() throws Exception {
        path = options.locate(path);
        try (var session = options.open()) {
            if (json.isSet()) {
                JsonOutput.print(session.files().list(path).stream().map(LsCommand::row).toList());
                return ExitCode.OK;
            }
            var table =
                    new Table()
                            .left("MODE")
                            .right("LINKS", "UID", "GID", "SIZE")
                            .left("TIME", "NAME");
            for (VolumeFiles.Listed each : session.files().list(path)) {
                if (withAttributes) {
                    add(table, escaped(each), each.attributes());
                } else {
                    System.out.println(escaped(each));
                }
            }
            table.rows().forEach(System.out::println);
        }
        return ExitCode.OK;
    }

    /** A file that was listed by itself has its path as its name. */
    private static String escaped(VolumeFiles.Listed each) {
        return Stream.of(each.raw().split("/", -1))
                .map(name -> AuditTexts.name(EntryPath.bytes(name)))
                .collect(Collectors.joining("/"));
    }

    private static Row row(VolumeFiles.Listed each) {
        Attributes attributes = each.attributes();
        return new Row(
                escaped(each),
                attributes.type().name().toLowerCase(Locale.ROOT),
                attributes.mode(),
                attributes.size(),
                Instant.EPOCH.plusNanos(attributes.mtimeNs()).toString());
    }

    private static void add(Table table, String name, Attributes attributes) {
        Instant modified =
                Instant.EPOCH.plusNanos(attributes.mtimeNs()).truncatedTo(ChronoUnit.SECONDS);
        table.add(
                "%s%04o".formatted(letter(attributes.type()), attributes.mode()),
                attributes.linkCount(),
                Integer.toUnsignedString(attributes.uid()),
                Integer.toUnsignedString(attributes.gid()),
                attributes.size(),
                modified,
                name);
    }

    private static char letter(FileType type) {
        return switch (type) {
            case REGULAR -> '-';
            case DIRECTORY -> 'd';
            case SYMLINK -> 'l';
            case FIFO -> 'p';
            case SOCKET -> 's';
            case BLOCK_DEVICE -> 'b';
            case CHARACTER_DEVICE -> 'c';
        };
    }
}
