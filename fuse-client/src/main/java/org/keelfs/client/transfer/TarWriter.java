package org.keelfs.client.transfer;

import java.io.BufferedOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.attribute.FileTime;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.StringJoiner;
import java.util.concurrent.TimeUnit;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.apache.commons.compress.archivers.zip.ZipEncoding;
import org.apache.commons.compress.archivers.zip.ZipEncodingHelper;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.client.transfer.TreeSource.DataRange;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.model.FileType;
import org.keelfs.namespace.Acl;
import org.keelfs.namespace.Xattrs;

/**
 * Writes a tar stream in pax format, with the extensions of GNU tar and an {@link ExportChecksum}
 * in each pax header. Only {@link #finish} writes the end-of-archive marker. Used by one thread.
 */
final class TarWriter {
    private static final int BLOCK = TarConstants.DEFAULT_RCDSIZE;
    private static final int BUFFER_BYTES = 64 << 10;

    /**
     * Once the comments of a global header reach this size, further comments go into a new header.
     */
    private static final int COMMENTS_BYTES = 256 << 10;

    /** The type of a patch. GNU tar lists it as a part of a file, and refuses to extract it. */
    static final byte PATCH_TYPE = 'M';

    /** Ends the name of a patch, because other tar programs extract any type as a file. */
    static final String PATCH_SUFFIX = ".keelfs-patch";

    /** Begins the comment of a patch. The size of the file follows. */
    static final String PATCH_COMMENT = "keelfs patch ";

    private static final ZipEncoding RAW =
            ZipEncodingHelper.getZipEncoding(StandardCharsets.ISO_8859_1);

    private final ExportChecksum checksum = new ExportChecksum();
    private final OutputStream out;

    /** Bytes written so far. */
    private long position;

    /** The entry of the top directory, once it has been written. */
    private @Nullable TreeEntry top;

    /** Writes the bytes of an entry. */
    interface Body {
        void writeTo(OutputStream out) throws IOException;
    }

    TarWriter(OutputStream to) {
        out =
                new FilterOutputStream(new BufferedOutputStream(to, BUFFER_BYTES)) {
                    @Override
                    public void write(int one) throws IOException {
                        write(new byte[] {(byte) one});
                    }

                    @Override
                    public void write(byte[] bytes, int offset, int count) throws IOException {
                        checksum.update(bytes, offset, count);
                        position += count;
                        out.write(bytes, offset, count);
                    }
                };
    }

    /**
     * @param comments ASCII
     */
    void writeComments(List<String> comments) throws IOException {
        Iterator<String> rest = comments.iterator();
        while (rest.hasNext()) {
            var records = new StringBuilder();
            if (position == 0) {
                PaxRecords.append(records, PaxRecords.COMMENT, ExportHeader.format());
            }
            var lines = new StringJoiner("\n");
            while (rest.hasNext() && lines.length() < COMMENTS_BYTES) {
                lines.add(rest.next());
            }
            PaxRecords.append(records, PaxRecords.COMMENT, lines.toString());
            writePax(
                    header("pax_global_header", TarConstants.LF_PAX_GLOBAL_EXTENDED_HEADER),
                    records,
                    new byte[0]);
        }
    }

    /** Writes a pax header with its checksums, and then the header block that it describes. */
    private void writePax(TarArchiveEntry header, StringBuilder records, byte[] described)
            throws IOException {
        header.setSize(records.length() + ExportChecksum.RECORD_BYTES);
        out.write(blockOf(header));
        out.write(EntryPath.bytes(records.toString()));
        checksum.writeRecord(out, described);
        padTo(BLOCK);
        out.write(described);
    }

    private void writeHeaders(StringBuilder records, byte[] block) throws IOException {
        writePax(
                header("./PaxHeaders/entry", TarConstants.LF_PAX_EXTENDED_HEADER_LC),
                records,
                block);
    }

    private static byte[] blockOf(TarArchiveEntry header) throws IOException {
        var block = new byte[BLOCK];
        header.writeEntryHeader(block, RAW, true);
        return block;
    }

    private void padTo(int multiple) throws IOException {
        out.write(new byte[Math.floorMod(-position, multiple)]);
    }

    /**
     * @param ranges the parts of the file that the body writes
     */
    void write(TreeEntry entry, List<DataRange> ranges, Body body) throws IOException {
        String path =
                "./"
                        + entry.path().raw()
                        + (entry.type() == FileType.DIRECTORY && !entry.path().isTop() ? "/" : "");
        long stored = ranges.stream().mapToLong(DataRange::length).sum();
        boolean isSparse = typeOf(entry) == TarConstants.LF_NORMAL && stored < entry.size();
        var records = new StringBuilder();
        byte[] map = new byte[0];
        String name;
        if (isSparse) {
            PaxRecords.append(records, PaxRecords.SPARSE_MAJOR, "1");
            PaxRecords.append(records, "GNU.sparse.minor", "0");
            PaxRecords.append(records, PaxRecords.SPARSE_NAME, path);
            PaxRecords.append(records, PaxRecords.SPARSE_SIZE, Long.toString(entry.size()));
            map = mapOf(ranges, entry.size());
            name = cut("./GNUSparseFile.0/" + entry.path().raw());
        } else if (entry.patchHoles() instanceof List<DataRange> holes) {
            PaxRecords.append(records, PaxRecords.COMMENT, PATCH_COMMENT + entry.size());
            byte[] first = mapOf(holes, entry.size());
            byte[] second = mapOf(ranges, entry.size());
            map = ByteBuffer.allocate(first.length + second.length).put(first).put(second).array();
            name = fitted(records, "path", path + PATCH_SUFFIX);
        } else {
            name = fitted(records, "path", path);
        }
        TarArchiveEntry header = header(name, typeOf(entry));
        EntryPath linkTo = entry.linkTo();
        header.setLinkName(
                fitted(records, "linkpath", linkTo == null ? entry.target() : "./" + linkTo.raw()));
        header.setSize(map.length + stored);
        describe(entry, header, records);

        writeHeaders(records, blockOf(header));
        long end = position + map.length + stored;
        out.write(map);
        body.writeTo(out);
        Invariant.check(position == end, "%s has another size than its header", entry.path());
        padTo(BLOCK);
        if (entry.path().isTop()) {
            top = entry;
        }
    }

    private static TarArchiveEntry header(String name, byte type) {
        var header = new TarArchiveEntry(name, type);
        header.setLastModifiedTime(FileTime.fromMillis(0));
        return header;
    }

    /**
     * Returns text that fits a header field. Longer text is truncated, and stored in full in a pax
     * record.
     */
    private static String fitted(StringBuilder records, String key, String text) {
        if (text.length() < TarConstants.NAMELEN) {
            return text;
        }
        PaxRecords.append(records, key, text);
        return cut(text);
    }

    /**
     * Truncates text to fit a header field. The result ends in a tilde, because a trailing slash
     * would make the entry a directory.
     */
    private static String cut(String text) {
        return text.length() < TarConstants.NAMELEN
                ? text
                : text.substring(0, TarConstants.NAMELEN - 2) + "~";
    }

    private static void describe(TreeEntry entry, TarArchiveEntry header, StringBuilder records) {
        TreeEntry.Stat stat = entry.stat();
        header.setMode(stat.mode());
        header.setUserId(Integer.toUnsignedLong(stat.uid()));
        header.setGroupId(Integer.toUnsignedLong(stat.gid()));
        header.setDevMajor(entry.major());
        header.setDevMinor(entry.minor());
        header.setLastModifiedTime(
                FileTime.from(Math.max(0, stat.mtimeNs()), TimeUnit.NANOSECONDS));
        PaxRecords.append(records, "mtime", PaxRecords.formatTime(stat.mtimeNs()));
        if (stat.atimeNs() instanceof Long atimeNs) {
            PaxRecords.append(records, "atime", PaxRecords.formatTime(atimeNs));
        }
        if (stat.flags() != 0) {
            PaxRecords.append(records, PaxRecords.FLAGS, FileFlags.format(stat.flags()));
        }
        entry.xattrs()
                .forEach(
                        (name, value) -> {
                            if (Xattrs.isAcl(name)) {
                                PaxRecords.append(
                                        records,
                                        name.equals(Acl.ACCESS)
                                                ? PaxRecords.ACCESS_ACL
                                                : PaxRecords.DEFAULT_ACL,
                                        AclText.format(value));
                            } else {
                                PaxRecords.append(
                                        records, PaxRecords.keyOf(name), EntryPath.raw(value));
                            }
                        });
    }

    private static byte typeOf(TreeEntry entry) {
        if (entry.linkTo() != null) {
            return TarConstants.LF_LINK;
        }
        return switch (entry.type()) {
            case REGULAR -> entry.isPatch() ? PATCH_TYPE : TarConstants.LF_NORMAL;
            case DIRECTORY -> TarConstants.LF_DIR;
            case SYMLINK -> TarConstants.LF_SYMLINK;
            case CHARACTER_DEVICE -> TarConstants.LF_CHR;
            case BLOCK_DEVICE -> TarConstants.LF_BLK;
            case FIFO -> TarConstants.LF_FIFO;
            case SOCKET -> throw new IllegalArgumentException("tar has no sockets");
        };
    }

    /**
     * The map of the sparse format 1.0, in whole blocks. GNU tar takes the size from an empty range
     * at the end.
     */
    private static byte[] mapOf(List<DataRange> ranges, long size) {
        var map = new StringBuilder().append(ranges.size() + 1).append('\n');
        ranges.forEach(
                range ->
                        map.append(range.offset())
                                .append('\n')
                                .append(range.length())
                                .append('\n'));
        map.append(size).append("\n0\n");
        return Arrays.copyOf(
                EntryPath.bytes(map.toString()), Math.ceilDiv(map.length(), BLOCK) * BLOCK);
    }

    /**
     * Ends the stream. The last checksum needs a pax header, and some tar programs refuse one
     * without an entry, so the top directory is repeated.
     *
     * @param isComplete if false, a block that is no header takes the place of that directory, so
     *     that tar programs fail
     */
    void finish(boolean isComplete) throws IOException {
        var records = new StringBuilder();
        PaxRecords.append(records, PaxRecords.COMMENT, ExportHeader.END);
        byte[] block = Arrays.copyOf(EntryPath.bytes("this export is incomplete"), BLOCK);
        if (isComplete) {
            TarArchiveEntry header = header("./", TarConstants.LF_DIR);
            describe(Objects.requireNonNull(top), header, records);
            block = blockOf(header);
        }
        writeHeaders(records, block);
        out.write(new byte[2 * BLOCK]);
        padTo(TarConstants.DEFAULT_BLKSIZE);
        out.flush();
    }
}
