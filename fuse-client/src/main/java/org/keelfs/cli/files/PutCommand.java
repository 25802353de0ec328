package org.keelfs.cli.files;

import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.Progress;
import org.keelfs.cli.pack.PackRule;
import org.keelfs.cli.pack.PackRuleSet;
import org.keelfs.cli.pack.ParityOptions;
import org.keelfs.cli.session.VolumePath;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.pack.PackOptions;
import org.keelfs.client.pack.Packer;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.Name;
import org.keelfs.namespace.DeviceNames;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs put}. */
@Command(
        name = "put",
        footer = "%nExample: keelfs put report.pdf docs/report.pdf",
        description =
                "Copies a file into a volume, without a mount. The file appears atomically"
                        + " once it is durable, and keeps the owner, mode and ACL of a file that it"
                        + " replaces. Missing directories are created.")
public final class PutCommand implements Callable<Integer> {
    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Mixin ParityOptions parity = new ParityOptions();

    @Option(names = "--dedup", description = "Store identical chunks only once; needs --parity.")
    boolean dedup;

    @Parameters(index = "0", paramLabel = "FILE", description = "Local file; - is standard input.")
    String file = "";

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "NAME",
            description = "Path in the volume.")
    String name = "";

    @Option(
            names = "--name",
            paramLabel = "NAME",
            description = "Alternative to the NAME parameter.")
    String nameOption = "";

    @Override
    public Integer call() throws Exception {
        name =
                CopyTarget.of(
                        name,
                        nameOption,
                        "give the path in the volume once: as NAME or as --name NAME");
        VolumePath.warnIfOnMount(name);

        parity.refuseAlone(dedup, "--dedup");
        ErasureCode code = parity.code();
        try (ReadableByteChannel from = open();
                var session = options.open();
                var progress =
                        new Progress(name, file.equals("-") ? 0 : Files.size(Path.of(file)))) {
            List<Name> path = VolumeFiles.components(name);
            if (path.size() == 2 && path.getFirst().equals(Name.of(DeviceNames.DIRECTORY))) {
                session.devices().requireUnused(path.getLast().toString());
            }
            PackOptions form =
                    code == null
                            ? formByRule(session)
                            : new PackOptions(code, parity.lz4(), dedup, 0, parity.diskClass());
            try {
                if (form == null) {
                    session.files()
                            .createAtomically(
                                    name,
                                    mode(),
                                    created ->
                                            session.files()
                                                    .copy(from, created, progress::onCopied));
                } else {
                    writePacked(session, form, from, progress);
                }
            } catch (FsException e) {
                throw VolumeFiles.naming(name, session.explained(e));
            }
        }
        return ExitCode.OK;
    }

    /**
     * Returns the options of the rule under which the new file is stored as erasure-coded chunks
     * (packs) at once, or null if it is to be replicated.
     */
    private @Nullable PackOptions formByRule(VolumeSession session) throws IOException {
        String path = PackRuleSet.normalize(name);
        PackRule rule = PackRuleSet.read(session).ruleFor(path);
        if (rule == null || rule.afterMs() != 0) {
            return null;
        }
        // The size of a pipe is not known.
        boolean isSmall =
                !file.equals("-")
                        && Files.isRegularFile(Path.of(file))
                        && Files.size(Path.of(file)) < rule.minSizeBytes();
        if (isSmall) {
            return null;
        }
        try (Packer packer = session.packer()) {
            packer.requireNodes(rule.code(), rule.wantedClass());
        } catch (FsException e) {
            // Fall back to replicas. A mount would store replicas too, and a user with the role
            // writer may not change the rule.
            System.err.println(
                    "keelfs put: stores replicas, which `pack run` packs later: " + e.getMessage());
            return null;
        }
        return rule.optionsFor(path);
    }

    private void writePacked(
            VolumeSession session, PackOptions form, ReadableByteChannel from, Progress progress)
            throws IOException {
        try (Packer packer = session.packer()) {
            packer.requireNodes(form.code(), form.diskClass());
            var upload = new PackedUpload(session, packer, form);
            session.files()
                    .createAtomically(
                            name,
                            mode(),
                            created ->
                                    upload.copy(
                                            from,
                                            created.inode(),
                                            created.handle(),
                                            progress::onCopied));
        }
    }

    /** Permission bits of the local file, so that a private file stays private. */
    private int mode() throws IOException {
        return file.equals("-")
                ? 0666
                : (int) Files.getAttribute(Path.of(file), "unix:mode") & 0777;
    }

    private ReadableByteChannel open() throws Exception {
        if (file.equals("-")) {
            return Channels.newChannel(System.in);
        }
        Path path = Path.of(file);
        if (!Files.exists(path) && file.indexOf('\uFFFD') >= 0) {
            throw new CliException(
                    ExitCode.USAGE, "the local name is not UTF-8: use `keelfs put - NAME <FILE`");
        }
        if (!Files.exists(path)) {
            throw new NoSuchFileException(file);
        }
        if (Files.isDirectory(path)) {
            throw new CliException(ExitCode.USAGE, file + " is a directory");
        }
        return FileChannel.open(path);
    }
}
