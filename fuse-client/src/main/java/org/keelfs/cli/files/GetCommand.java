package org.keelfs.cli.files;

import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.WritableByteChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.EnumSet;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import org.keelfs.base.FsException;
import org.keelfs.base.Printable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.Progress;
import org.keelfs.cli.session.VolumePath;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.pack.Packer;
import org.keelfs.client.transfer.LocalAcls;
import org.keelfs.client.volume.VolumeFiles;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs get}. */
@Command(
        name = "get",
        footer = "%nExample: keelfs get docs/report.pdf report.pdf",
        description =
                "Copies a file out of a volume, without a mount. The copy appears"
                        + " atomically once it is complete, and keeps the owner, mode and ACL of"
                        + " a file that it replaces.")
public final class GetCommand implements Callable<Integer> {
    private static final Pattern DESCRIPTOR =
            Pattern.compile("/dev/std(out|err)|/(dev|proc/self)/fd/\\d+");

    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Parameters(index = "0", paramLabel = "NAME", description = VolumePath.HELP + ".")
    String name = "";

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "FILE",
            description = "Local file; - is standard output.")
    String file = "";

    @Option(
            names = "--out",
            paramLabel = "FILE",
            description = "Alternative to the FILE parameter.")
    String fileOption = "";

    @Override
    public Integer call() throws Exception {
        file =
                CopyTarget.of(
                        file, fileOption, "give the file to write once: as FILE or as --out FILE");
        name = options.locate(name);
        try (var session = options.open()) {
            copy(session);
        }
        return ExitCode.OK;
    }

    private void copy(VolumeSession session) throws Exception {
        try {
            if (file.equals("-")) {
                try (var out =
                        Channels.newChannel(new FileOutputStream(java.io.FileDescriptor.out))) {
                    copy(session, out);
                }
            } else {
                copy(session, Path.of(file).toAbsolutePath());
            }
        } catch (FsException e) {
            throw VolumeFiles.naming(name, session.explained(e));
        }
    }

    private void copy(VolumeSession session, WritableByteChannel out) throws Exception {
        long size = session.files().attributes(name).size();
        try (Packer packer = session.packer()) {
            try (var progress = new Progress(name, size)) {
                session.files().read(name, out, packer, progress::onCopied);
            }
            String without = packer.degradedNodes();
            if (!without.isEmpty()) {
                System.err.println(
                        Printable.of(
                                "note: bytes of "
                                        + name
                                        + " were rebuilt from parity, without "
                                        + without));
            } else if (!packer.awayNodes().isEmpty()) {
                System.err.println(
                        Printable.of(
                                "note: %s was read from the other nodes, without %s"
                                        .formatted(name, packer.awayNodes())));
            }
        }
    }

    private void copy(VolumeSession session, Path path) throws Exception {
        if (Files.isDirectory(path)) {
            throw new CliException(ExitCode.USAGE, file + " is a directory");
        }
        boolean isDescriptor = DESCRIPTOR.matcher(path.toString()).matches();
        if (isDescriptor || (Files.exists(path) && !Files.isRegularFile(path))) {
            // Write to /dev/null, a pipe or an open file itself, and do not replace it.
            var how = isDescriptor ? StandardOpenOption.APPEND : StandardOpenOption.WRITE;
            try (var out = FileChannel.open(path, how)) {
                copy(session, out);
            }
            return;
        }
        Path parent = path.getParent();
        if (parent != null && !Files.isDirectory(parent)) {
            throw new NoSuchFileException(parent.toString());
        }
        Path to = Files.exists(path) ? path.toRealPath() : path;
        long pid = ProcessHandle.current().pid();
        Path beside = to.resolveSibling(to.getFileName() + ".get-" + pid);
        beside.toFile().deleteOnExit(); // Also after Ctrl-C.
        try {
            try (var out =
                    FileChannel.open(
                            beside,
                            Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
                            permissions(
                                    Files.exists(to)
                                            ? 0600
                                            : session.files().attributes(name).mode()))) {
                copy(session, out);
                if (Files.exists(to)) {
                    inheritPermissions(beside, to);
                }
                // Otherwise a power cut could leave neither the old file nor the new one.
                out.force(true);
            }
            Files.move(beside, to, StandardCopyOption.REPLACE_EXISTING);
        } finally {
            Files.deleteIfExists(beside);
        }
    }

    /** Gives a copy the owner, group, ACL and mode of the file that it will replace. */
    private void inheritPermissions(Path copy, Path older) throws IOException {
        PosixFileAttributes wanted = Files.readAttributes(older, PosixFileAttributes.class);
        var view =
                Files.getFileAttributeView(
                        copy, PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS);
        PosixFileAttributes now = view.readAttributes();
        byte[] acl = LocalAcls.read(older);
        try {
            if (!now.owner().equals(wanted.owner())) {
                view.setOwner(wanted.owner());
            }
            if (!now.group().equals(wanted.group())) {
                view.setGroup(wanted.group());
            }
        } catch (FileSystemException _) {
            if (!now.owner().equals(wanted.owner())
                    || acl != null
                    || VolumeFiles.groupMatters((int) Files.getAttribute(older, "unix:mode"))) {
                throw new CliException(ExitCode.IN_USE, file + VolumeFiles.OWNER_NOT_KEPT);
            }
        }
        LocalAcls.write(copy, acl);
        if (acl == null && !now.permissions().equals(wanted.permissions())) {
            view.setPermissions(wanted.permissions());
        }
    }

    /** Permissions of the file in the volume, so that a private file stays private. */
    private static FileAttribute<?> permissions(int mode) {
        var set = EnumSet.allOf(PosixFilePermission.class);
        set.removeIf(each -> (mode & (0400 >> each.ordinal())) == 0);
        return PosixFilePermissions.asFileAttribute(set);
    }
}
