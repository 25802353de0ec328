package org.keelfs.it.transfer;

import static org.keelfs.it.transfer.TransferHost.ROOT;

import java.util.List;
import java.util.Random;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.volume.Volume;
import org.keelfs.client.volume.VolumeFile;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.RenameCommand;

/** Changes the contents and names of a few files at random. Each file has a few chunks of 1 MiB. */
final class RandomContents {
    private static final int MIB = 1 << 20;
    private static final List<String> NAMES = List.of("a", "b", "c", "d", "e");

    private final TransferHost host;
    private final FileSystem files;
    private final Random random;

    RandomContents(TransferHost host, Random random) {
        this.host = host;
        this.files = host.files;
        this.random = random;
    }

    void change(int count) {
        for (int i = 0; i < count; i++) {
            String name = anyName();
            if (find(name) instanceof Attributes file) {
                if (random.nextInt(4) == 0) {
                    changeName(name, file);
                } else {
                    changeContents(name, file);
                }
            } else {
                host.write(name, 0, bytes(MIB + anyOffset() / 2));
            }
        }
    }

    /** Packs some chunks below a directory, which changes no byte. */
    void pack(TransferHost on, String top) {
        for (Attributes file : on.walk(top).values()) {
            if (file.isRegular() && random.nextInt(3) == 0) {
                on.pack(file.inode(), random.nextInt(3));
            }
        }
    }

    private String anyName() {
        return NAMES.get(random.nextInt(NAMES.size()));
    }

    private Attributes find(String name) {
        return new Volume(files, ROOT).lookup(InodeId.ROOT, Name.of(name));
    }

    /** Often the boundary of a sector or of a chunk. */
    private int anyOffset() {
        int unit = List.of(1, 1, 4096, MIB).get(random.nextInt(4));
        return random.nextInt(4 * MIB) / unit * unit;
    }

    private byte[] bytes(int count) {
        var bytes = new byte[count];
        random.nextBytes(bytes);
        return bytes;
    }

    private void changeName(String name, Attributes file) {
        String other = anyName();
        InodeId top = InodeId.ROOT;
        boolean isFree = find(other) == null;
        switch (random.nextInt(4)) {
            case 0 -> files.unlink(ROOT, top, Name.of(name));
            case 1 -> {
                int flags = isFree || random.nextBoolean() ? 0 : RenameCommand.EXCHANGE;
                files.rename(ROOT, top, Name.of(name), top, Name.of(other), flags);
            }
            default -> {
                if (!other.equals(name)) {
                    if (!isFree) {
                        files.unlink(ROOT, top, Name.of(other));
                    }
                    var _ = files.link(ROOT, file.inode(), top, Name.of(other));
                }
            }
        }
    }

    private void changeContents(String name, Attributes file) {
        int length = 1 + random.nextInt(random.nextInt(4) == 0 ? MIB : 10_000);
        try (VolumeFile open = host.open(file.inode())) {
            switch (random.nextInt(9)) {
                case 0 -> open.truncate(anyOffset());
                case 1 -> {
                    open.truncate(anyOffset());
                    open.truncate(file.size());
                }
                case 2 ->
                        files.fallocate(
                                ROOT,
                                file.inode(),
                                open.handle(),
                                OpenFlags.FALLOC_PUNCH_HOLE | OpenFlags.FALLOC_KEEP_SIZE,
                                anyOffset(),
                                length);
                case 3 -> host.write(name, anyOffset(), new byte[length]);
                case 4 -> host.write(name, file.size(), bytes(length));
                case 5 -> cloneChunkInto(open);
                default -> host.write(name, anyOffset(), bytes(length));
            }
        }
        // Neither an unchanged mtime nor a mode may get in the way.
        var change =
                new AttributeChange(
                        List.of(0644, 0444, 0).get(random.nextInt(3)),
                        null,
                        null,
                        null,
                        null,
                        random.nextBoolean() ? Long.valueOf(file.mtimeNs()) : null,
                        null,
                        0,
                        false);
        var _ = files.setAttributes(ROOT, file.inode(), change);
    }

    private void cloneChunkInto(VolumeFile target) {
        if (find(anyName()) instanceof Attributes file && !file.inode().equals(target.inode())) {
            try (VolumeFile source = host.open(file.inode())) {
                long _ =
                        files.copyFileRange(
                                ROOT,
                                source.inode(),
                                source.handle(),
                                (long) random.nextInt(2) * MIB,
                                target.inode(),
                                target.handle(),
                                (long) random.nextInt(3) * MIB,
                                MIB);
            }
        }
    }
}
