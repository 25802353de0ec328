package org.keelfs.client.transfer;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.StringTokenizer;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.zip.GZIPInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveSparseEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveStructSparse;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.apache.commons.compress.archivers.tar.TarUtils;
import org.apache.commons.compress.archivers.zip.ZipEncoding;
import org.apache.commons.compress.archivers.zip.ZipEncodingHelper;
import org.apache.commons.compress.compressors.CompressorException;
import org.apache.commons.compress.compressors.CompressorStreamFactory;
import org.apache.commons.compress.utils.ArchiveUtils;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.transfer.TreeSource.Contents;
import org.keelfs.client.transfer.TreeSource.DataRange;
import org.keelfs.client.transfer.TreeSource.Sourced;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.model.FileType;
import org.keelfs.model.Name;
import org.keelfs.namespace.Acl;

/**
 * Reads the entries of a tar stream in ustar, pax or GNU format, plain or compressed. A stream
 * without its end-of-archive marker is an error, and so is an export with a wrong or missing {@link
 * ExportChecksum}. Used by one thread.
 */
final class TarReader implements TreeSource {
    private static final int BLOCK = TarConstants.DEFAULT_RCDSIZE;
    private static final int BUFFER_BYTES = 64 << 10;

    /**
     * A file up to this size is buffered in memory until a worker writes it. An export reads such a
     * file before writing its header, and therefore never pads it.
     */
    static final int SMALL_BYTES = 256 << 10;

    /** Offset of the real size in the GNU-format header of a sparse file. */
    private static final int REAL_SIZE_AT = 483;

    private static final byte VOLUME_LABEL = 'V';

    /**
     * Entry type of a directory written by {@code tar -g}. Its data lists the directory's entries.
     */
    private static final byte DUMP_DIRECTORY = 'D';

    /** Offsets of mode, uid, gid, devmajor and devminor in a header. Each field has 8 bytes. */
    private static final int[] OPTIONAL_NUMBERS_AT = {100, 108, 116, 329, 337};

    /** Offset of atime and ctime in a GNU-format header. Go 1.7 wrote part of the path there. */
    private static final int GNU_TIMES_AT = 345;

    private static final Set<String> COMPRESSIONS =
            Set.of(
                    CompressorStreamFactory.GZIP,
                    CompressorStreamFactory.BZIP2,
                    CompressorStreamFactory.XZ,
                    CompressorStreamFactory.ZSTANDARD);

    /**
     * Memory limit for decompression, needed because the stream chooses its dictionary size. {@code
     * xz -9} needs 65 MiB.
     */
    private static final int DICTIONARY_KIB_MAX = 96 << 10;

    private static final ZipEncoding RAW =
            ZipEncodingHelper.getZipEncoding(StandardCharsets.ISO_8859_1);

    private final InputStream in;
    private final TransferReport report;
    private final Consumer<String> comments;
    private final Map<String, String> global = new HashMap<>();

    private final ExportChecksum checksum = new ExportChecksum();

    /** The pax records that have been read for the next entry. */
    private final Map<String, String> records = new HashMap<>();

    /** Whether the stream is an export with checksums, and its last one is still to come. */
    private boolean isChecked;

    /**
     * Whether the last checksum has been read, so that only the end-of-archive marker may follow.
     */
    private boolean isClosed;

    /** The checksum that the last pax header has given for the next header block. */
    private @Nullable String announced;

    /** Bytes read so far. */
    private long position;

    /** The position of the next header. */
    private long nextHeader;

    /**
     * Whether the stream is a Keelfs export, which always begins with a comment. Only an export
     * pads files.
     */
    private boolean isExport;

    /** Path of the entry whose header was read last, for error messages. */
    private @Nullable String lastPath;

    /**
     * @param comments gets the comments of global headers
     */
    TarReader(InputStream in, TransferReport report, Consumer<String> comments) throws IOException {
        this.in = decompressed(new BufferedInputStream(in, BUFFER_BYTES));
        this.report = report;
        this.comments = comments;
    }

    /**
     * Detects compression and wraps the stream accordingly. A valid tar header takes precedence,
     * because a file name may look like a magic number.
     */
    private static InputStream decompressed(BufferedInputStream in) throws IOException {
        in.mark(BLOCK);
        byte[] first = Arrays.copyOf(in.readNBytes(BLOCK), BLOCK);
        in.reset();
        String format;
        try {
            format = hasChecksum(first) ? "" : CompressorStreamFactory.detect(in);
        } catch (CompressorException _) {
            return in;
        }
        if (!COMPRESSIONS.contains(format)) {
            return in;
        }
        try {
            // The JDK's reader accepts tape padding after the gzip data.
            return new BufferedInputStream(
                    format.equals(CompressorStreamFactory.GZIP)
                            ? new GZIPInputStream(in, BUFFER_BYTES)
                            : new CompressorStreamFactory(true, DICTIONARY_KIB_MAX)
                                    .createCompressorInputStream(format, in),
                    BUFFER_BYTES);
        } catch (IOException e) {
            throw new IOException("the header of the " + format + " stream is damaged", e);
        }
    }

    /** Describes the current entry for an error message. */
    private String entryInMessage() {
        return lastPath == null
                ? ""
                : (position > nextHeader ? ", behind " : ", in ") + EntryPath.shown(lastPath);
    }

    @Override
    public @Nullable Sourced next() throws IOException {
        try {
            for (TarArchiveEntry header = nextHeader(); header != null; header = nextHeader()) {
                if (!readExtension(header)) {
                    global.forEach(records::putIfAbsent);
                    Sourced found = entryOrNull(header);
                    records.clear();
                    if (found != null) {
                        if (!found.contents().isInStream()) {
                            verifyData();
                        }
                        return found;
                    }
                }
            }
            if (!records.isEmpty()) {
                throw new IllegalArgumentException("a header without its entry");
            }
            return null;
        } catch (IllegalArgumentException e) {
            throw damaged(e);
        }
    }

    private IOException damaged(IllegalArgumentException why) {
        return new IOException(
                "the tar stream is damaged near byte %d%s: %s"
                        .formatted(position, entryInMessage(), why.getMessage()),
                why);
    }

    /** Verifies the data of an export's entry, by reading the pax header that follows it. */
    private void verifyData() throws IOException {
        if (isChecked) {
            boolean _ = readExtension(Objects.requireNonNull(nextHeader()));
        }
    }

    /** Throws unless the checksums of an export allow this block in the place of a header. */
    private void verifyHeader(byte[] block) {
        if (announced != null) {
            requireIntact(announced.equals(ExportChecksum.of(block)));
            announced = null;
        } else if (isClosed ? !isZero(block) : isChecked && !isPax(block[TarConstants.LF_OFFSET])) {
            throw new IllegalArgumentException("a checksum is missing");
        }
    }

    private static boolean isPax(byte type) {
        return type == TarConstants.LF_PAX_EXTENDED_HEADER_LC
                || type == TarConstants.LF_PAX_GLOBAL_EXTENDED_HEADER;
    }

    private static void requireIntact(boolean matches) {
        if (!matches) {
            throw new IllegalArgumentException("a checksum does not match");
        }
    }

    private @Nullable TarArchiveEntry nextHeader() throws IOException {
        while (position < nextHeader) {
            var _ = read(Math.min(nextHeader - position, BUFFER_BYTES));
        }
        byte[] block = read(BLOCK);
        verifyHeader(block);
        if (isZero(block)) {
            readEnd();
            return null;
        }
        if (!hasChecksum(block)) {
            if (position == BLOCK) {
                throw new IOException(
                        "the input is not a tar stream, neither plain nor in gzip, bzip2, xz or zstd");
            }
            throw new IllegalArgumentException("a bad header");
        }
        if (block[TarConstants.LF_OFFSET] == TarConstants.LF_GNUTYPE_SPARSE) {
            // The library reads only octal numbers here, which end at 8 GiB.
            records.put(
                    PaxRecords.SPARSE_SIZE,
                    Long.toString(
                            TarUtils.parseOctalOrBinary(
                                    block, REAL_SIZE_AT, TarConstants.REALSIZELEN_GNU)));
            block[REAL_SIZE_AT] = 0;
        }
        clearUnusedFields(block);
        try {
            return new TarArchiveEntry(block, RAW);
        } catch (IOException e) {
            throw new IllegalArgumentException("a bad number in a header", e);
        }
    }

    /** Zeroes header fields whose contents GNU tar ignores but the library would reject. */
    private static void clearUnusedFields(byte[] block) {
        for (int at : OPTIONAL_NUMBERS_AT) {
            if (new String(block, at, TarConstants.UIDLEN, StandardCharsets.ISO_8859_1)
                    .trim()
                    .isEmpty()) {
                Arrays.fill(block, at, at + TarConstants.UIDLEN, (byte) 0);
            }
        }
        if (block[TarConstants.LF_OFFSET] != TarConstants.LF_GNUTYPE_SPARSE
                && ArchiveUtils.matchAsciiBuffer(
                        TarConstants.MAGIC_GNU,
                        block,
                        TarConstants.MAGIC_OFFSET,
                        TarConstants.MAGICLEN)) {
            Arrays.fill(block, GNU_TIMES_AT, BLOCK, (byte) 0);
        }
    }

    private static boolean hasChecksum(byte[] block) {
        try {
            return TarUtils.verifyCheckSum(block);
        } catch (IllegalArgumentException _) {
            return false;
        }
    }

    private static boolean isZero(byte[] bytes) {
        return Arrays.equals(bytes, new byte[bytes.length]);
    }

    /**
     * Reads the second block of the end-of-archive marker and all that follows. Some programs leave
     * garbage there, but an export has only zeros. A header is refused, so that a second archive is
     * not silently dropped.
     */
    private void readEnd() throws IOException {
        byte[] block = read(BLOCK);
        if (!isZero(block)) {
            throw new IllegalArgumentException("data follows the end mark");
        }
        while (readUpTo(block, BLOCK) > 0) {
            if (!isZero(block) && (isExport || hasChecksum(block))) {
                throw new IllegalArgumentException("data follows the end mark");
            }
        }
    }

    private byte[] read(long count) throws IOException {
        var bytes = new byte[(int) count];
        readFully(bytes, bytes.length);
        return bytes;
    }

    private void readFully(byte[] into, int count) throws IOException {
        if (readUpTo(into, count) < count) {
            throw new IOException(
                    "the tar stream is truncated after "
                            + Plural.of(position, "byte")
                            + entryInMessage());
        }
    }

    private int readUpTo(byte[] into, int count) throws IOException {
        try {
            int got = in.readNBytes(into, 0, count);
            checksum.update(into, 0, got);
            position += got;
            return got;
        } catch (IOException e) {
            throw new IOException(
                    "the tar stream cannot be read near byte %d%s: %s"
                            .formatted(
                                    position,
                                    entryInMessage(),
                                    Objects.requireNonNullElse(e.getMessage(), "it is truncated")),
                    e);
        }
    }

    /**
     * Notes that an entry's data of the given size starts at the current position, and computes
     * where the next header is.
     */
    private void expect(long bytes) {
        if (bytes < 0 || bytes > Long.MAX_VALUE / 2) {
            throw new IllegalArgumentException("a bad size");
        }
        nextHeader = position + Math.ceilDiv(bytes, BLOCK) * BLOCK;
    }

    /** Reads a header that only describes later entries. Returns false for all others. */
    private boolean readExtension(TarArchiveEntry header) throws IOException {
        switch (header.getLinkFlag()) {
            case TarConstants.LF_GNUTYPE_LONGNAME ->
                    records.put("path", text(header).split("\0", -1)[0]);
            case TarConstants.LF_GNUTYPE_LONGLINK ->
                    records.put("linkpath", text(header).split("\0", -1)[0]);
            case TarConstants.LF_PAX_EXTENDED_HEADER_LC, TarConstants.LF_PAX_EXTENDED_HEADER_UC -> {
                // Each header replaces the one before, so the records of one entry are bounded.
                records.keySet().retainAll(List.of("path", "linkpath"));
                records.putAll(PaxRecords.ofEntry(text(header)));
                if (isChecked && ExportHeader.END.equals(records.get(PaxRecords.COMMENT))) {
                    readClosingEntry();
                }
            }
            case TarConstants.LF_PAX_GLOBAL_EXTENDED_HEADER ->
                    PaxRecords.parse(text(header), this::onGlobalRecord);
            case VOLUME_LABEL -> expect(header.getSize());
            default -> {
                return false;
            }
        }
        return true;
    }

    /** Verifies and skips the last entry of an export; see {@link TarWriter#finish}. */
    private void readClosingEntry() throws IOException {
        requireIntact(isZero(read(nextHeader - position)));
        verifyHeader(read(BLOCK));
        records.clear();
        isChecked = false;
        isClosed = true;
    }

    private void onGlobalRecord(String key, String value) {
        switch (key) {
            case PaxRecords.COMMENT -> {
                isExport |= ExportHeader.begins(value);
                isChecked |= value.equals(ExportHeader.format());
                comments.accept(value);
            }
            case "uid", "gid", "mtime", "atime" -> global.put(key, value);
            default -> {}
        }
    }

    /** Reads the data of an extended header, and verifies the checksum at its end if it has one. */
    private String text(TarArchiveEntry header) throws IOException {
        if (header.getSize() > PaxRecords.HEADER_BYTES_MAX) {
            throw new IllegalArgumentException("an extended header is too long");
        }
        expect(header.getSize());
        long tailBytes = Math.min(header.getSize(), ExportChecksum.TAIL_BYTES);
        String start = EntryPath.raw(read(header.getSize() - tailBytes));
        String expected = checksum.tail();
        String tail = EntryPath.raw(read(tailBytes));
        String block = ExportChecksum.blockIn(start);
        // A damaged first header may hide the format, so any checksum marks the stream as checked.
        isChecked |= block != null;
        requireIntact(!isChecked || (block != null && tail.equals(expected)));
        announced = header.isGlobalPaxHeader() ? null : block;
        return start + tail;
    }

    private @Nullable Sourced entryOrNull(TarArchiveEntry header) throws IOException {
        String path =
                records.getOrDefault(
                        PaxRecords.SPARSE_NAME, records.getOrDefault("path", header.getName()));
        String comment = records.getOrDefault(PaxRecords.COMMENT, "");
        boolean isPatch =
                isChecked
                        && header.getLinkFlag() == TarWriter.PATCH_TYPE
                        && comment.startsWith(TarWriter.PATCH_COMMENT)
                        && path.endsWith(TarWriter.PATCH_SUFFIX);
        if (isPatch) {
            path = path.substring(0, path.length() - TarWriter.PATCH_SUFFIX.length());
        }
        lastPath = path;
        long headerAt = position - BLOCK;
        nextHeader = position;
        long stored =
                header.getLinkFlag() == TarConstants.LF_DIR || header.isLink()
                        ? 0
                        : number(records, "size", header.getSize());
        List<DataRange> ranges =
                header.isOldGNUSparse() ? readGnuMap(header) : List.of(new DataRange(0, stored));
        expect(stored);
        long end = position + stored;
        long size =
                isPatch
                        ? Long.parseLong(comment.substring(TarWriter.PATCH_COMMENT.length()))
                        : number(records, PaxRecords.SPARSE_SIZE, stored);
        List<DataRange> holes = isPatch ? readHoles(size) : null;
        if (isPatch || "1".equals(records.get(PaxRecords.SPARSE_MAJOR))) {
            ranges = readPaxMap();
        } else if (records.get(PaxRecords.SPARSE_MAP) instanceof String map) {
            ranges = parseMap(map);
        }
        requireValid(ranges, size, end - position);
        try {
            FileType type = isPatch ? FileType.REGULAR : typeOf(header, path);
            String target = records.getOrDefault("linkpath", header.getLinkName());
            FsException.require(target.indexOf(0) < 0, Errno.EINVAL, "the target has a NUL");
            int rdev = TreeEntry.rdev(header.getDevMajor(), header.getDevMinor());
            var entry =
                    new TreeEntry(
                            EntryPath.parse(path),
                            type,
                            statOf(header, records),
                            rdev,
                            size,
                            target,
                            header.isLink() ? linkTarget(target) : null,
                            xattrsOf(records),
                            holes);
            return new Sourced(
                    entry,
                    end - position > SMALL_BYTES
                            ? new StreamContents(ranges)
                            : inMemory(ranges, read(end - position)));
        } catch (FsException e) {
            report.onFailure(
                    EntryPath.shown(path),
                    new FsException(e.errno(), e.getMessage() + " (at byte " + headerAt + ")", e));
            return null;
        }
    }

    private static EntryPath linkTarget(String target) {
        try {
            return EntryPath.parse(target);
        } catch (FsException e) {
            throw TransferReport.at("hard link to " + EntryPath.shown(target), e);
        }
    }

    private static long number(Map<String, String> records, String key, long otherwise) {
        String value = records.get(key);
        return value == null || value.isEmpty() ? otherwise : Long.parseLong(value);
    }

    private static FileType typeOf(TarArchiveEntry header, String path) {
        return switch (header.getLinkFlag()) {
            case TarConstants.LF_OLDNORM, TarConstants.LF_NORMAL ->
                    path.endsWith("/") ? FileType.DIRECTORY : FileType.REGULAR;
            case TarConstants.LF_LINK, TarConstants.LF_CONTIG, TarConstants.LF_GNUTYPE_SPARSE ->
                    FileType.REGULAR;
            case TarConstants.LF_SYMLINK -> FileType.SYMLINK;
            case TarConstants.LF_CHR -> FileType.CHARACTER_DEVICE;
            case TarConstants.LF_BLK -> FileType.BLOCK_DEVICE;
            case TarConstants.LF_DIR, DUMP_DIRECTORY -> FileType.DIRECTORY;
            case TarConstants.LF_FIFO -> FileType.FIFO;
            default ->
                    throw new FsException(
                            Errno.EOPNOTSUPP,
                            "the type '" + (char) header.getLinkFlag() + "' is unknown");
        };
    }

    private static TreeEntry.Stat statOf(TarArchiveEntry header, Map<String, String> records) {
        String mtime = records.get("mtime");
        String atime = records.get("atime");
        return new TreeEntry.Stat(
                header.getMode() & 07777,
                (int) number(records, "uid", header.getLongUserId()),
                (int) number(records, "gid", header.getLongGroupId()),
                mtime == null
                        ? AttributeChange.timeNs(
                                header.getLastModifiedTime().to(TimeUnit.SECONDS), 0)
                        : PaxRecords.parseTime(mtime),
                atime == null ? null : PaxRecords.parseTime(atime),
                records.get(PaxRecords.FLAGS) instanceof String flags ? FileFlags.parse(flags) : 0);
    }

    /**
     * Extracts the xattrs of an entry. If an ACL is present both as an xattr and as text, the xattr
     * is used because it has numeric ids.
     */
    private static SortedMap<Name, byte[]> xattrsOf(Map<String, String> records) {
        var xattrs = new TreeMap<Name, byte[]>();
        records.forEach(
                (key, value) -> {
                    if (key.startsWith(PaxRecords.XATTR)) {
                        xattrs.put(PaxRecords.xattrOf(key), EntryPath.bytes(value));
                    }
                });
        Map.of(Acl.ACCESS, PaxRecords.ACCESS_ACL, Acl.DEFAULT, PaxRecords.DEFAULT_ACL)
                .forEach(
                        (name, key) -> {
                            String text = records.getOrDefault(key, "");
                            if (!text.isEmpty()) {
                                xattrs.computeIfAbsent(name, _ -> AclText.parse(text));
                            }
                        });
        return xattrs;
    }

    // ---- contents ----

    /**
     * Reads the ranges of a sparse file in GNU format, which stores them in the header and in
     * blocks after it.
     */
    private List<DataRange> readGnuMap(TarArchiveEntry header) throws IOException {
        var parts =
                new ArrayList<TarArchiveStructSparse>(
                        Objects.requireNonNullElse(header.getSparseHeaders(), List.of()));
        for (boolean more = header.isExtended(); more; ) {
            var block = new TarArchiveSparseEntry(read(BLOCK));
            parts.addAll(block.getSparseHeaders());
            requireFewRanges(parts.size());
            more = block.isExtended();
        }
        return parts.stream()
                .filter(part -> part.getNumbytes() > 0)
                .map(part -> new DataRange(part.getOffset(), part.getNumbytes()))
                .toList();
    }

    /**
     * The sparse format 1.0 has the ranges as lines of numbers, in the first blocks of the entry's
     * bytes.
     */
    private List<DataRange> readPaxMap() throws IOException {
        long count = readNumber();
        requireFewRanges(count);
        var ranges = new ArrayList<DataRange>();
        while (ranges.size() < count) {
            ranges.add(new DataRange(readNumber(), readNumber()));
        }
        var _ = read(Math.floorMod(-position, BLOCK));
        return ranges;
    }

    /** Reads the first map of a patch, which lists the ranges that become holes. */
    private List<DataRange> readHoles(long size) throws IOException {
        List<DataRange> holes = readPaxMap();
        requireValid(holes, size, holes.stream().mapToLong(DataRange::length).sum());
        return holes;
    }

    /** The sparse format 0.1 has offsets and lengths in one record. */
    private static List<DataRange> parseMap(String map) {
        var ranges = new ArrayList<DataRange>();
        for (var numbers = new StringTokenizer(map, ","); numbers.hasMoreTokens(); ) {
            long offset = Long.parseLong(numbers.nextToken());
            ranges.add(
                    new DataRange(
                            offset,
                            numbers.hasMoreTokens() ? Long.parseLong(numbers.nextToken()) : -1));
        }
        return ranges;
    }

    private long readNumber() throws IOException {
        var digits = new StringBuilder();
        for (byte next = read(1)[0]; next != '\n' && digits.length() < BLOCK; next = read(1)[0]) {
            digits.append((char) next);
        }
        return Long.parseLong(digits.toString());
    }

    private static void requireFewRanges(long count) {
        if (count > PaxRecords.RANGES_MAX) {
            throw new IllegalArgumentException(
                    "a file has more than " + Plural.of(PaxRecords.RANGES_MAX, "hole"));
        }
    }

    private static void requireValid(List<DataRange> ranges, long size, long stored) {
        long end = 0;
        long sum = 0;
        boolean isValid = size >= 0;
        for (DataRange range : ranges) {
            isValid &=
                    range.offset() >= end
                            && range.length() >= 0
                            && range.length() <= size - range.offset();
            end = range.end();
            sum += range.length();
        }
        if (!isValid || sum != stored) {
            throw new IllegalArgumentException("a bad map of holes");
        }
    }

    private static Contents inMemory(List<DataRange> ranges, byte[] bytes) {
        return sink -> {
            int at = 0;
            for (DataRange range : ranges) {
                sink.accept(range.offset(), ByteBuffer.wrap(bytes).slice(at, (int) range.length()));
                at += (int) range.length();
            }
        };
    }

    private final class StreamContents implements Contents {
        private final List<DataRange> ranges;

        StreamContents(List<DataRange> ranges) {
            this.ranges = ranges;
        }

        @Override
        public void copyTo(ByteSink sink) throws IOException {
            var block = new byte[DataRange.BLOCK_BYTES];
            for (DataRange range : ranges) {
                for (long at = range.offset(); at < range.end(); at += block.length) {
                    int count = (int) Math.min(block.length, range.end() - at);
                    readFully(block, count);
                    sink.accept(at, ByteBuffer.wrap(block, 0, count));
                }
            }
            boolean isPadded = isExport && isPadded();
            try {
                verifyData();
            } catch (IllegalArgumentException e) {
                throw damaged(e);
            }
            if (isPadded) {
                throw new TreeSource.PaddedException();
            }
        }

        /** Returns whether the entry is followed by the comment that marks it as padded. */
        private boolean isPadded() throws IOException {
            var _ = read(nextHeader - position);
            in.mark(2 * BLOCK);
            byte[] next = Arrays.copyOf(in.readNBytes(2 * BLOCK), 2 * BLOCK);
            in.reset();
            return next[TarConstants.LF_OFFSET] == TarConstants.LF_PAX_GLOBAL_EXTENDED_HEADER
                    && EntryPath.raw(next)
                            .contains(PaxRecords.COMMENT + "=" + ExportHeader.PADDED + "\n");
        }

        @Override
        public boolean isInStream() {
            return true;
        }

        @Override
        public boolean isVerifiedLast() {
            return isChecked;
        }
    }
}
