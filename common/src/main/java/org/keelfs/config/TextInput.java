package org.keelfs.config;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.stream.IntStream;

/**
 * Reads the text files that people write: settings, passwords and batches. They are UTF-8, and may
 * begin with the byte order mark that some editors add. Stateless.
 */
public final class TextInput {
    private static final byte[] BYTE_ORDER_MARK = "\uFEFF".getBytes(StandardCharsets.UTF_8);

    private TextInput() {}

    /**
     * Returns the whole input as valid UTF-8, without a byte order mark.
     *
     * @param origin the name of the input, for messages
     * @throws ConfigException if the input is too large, or in another encoding
     */
    public static byte[] read(InputStream in, String origin, int bytesMax) throws IOException {
        return requireUtf8(withoutMark(bounded(in, origin, bytesMax)), origin);
    }

    static byte[] bounded(InputStream in, String origin, int bytesMax) throws IOException {
        byte[] bytes = in.readNBytes(bytesMax + 1);
        if (bytes.length > bytesMax) {
            throw new ConfigException(origin + " has more than " + Quantity.SIZE.format(bytesMax));
        }
        return bytes;
    }

    static byte[] withoutMark(byte[] bytes) {
        int length = BYTE_ORDER_MARK.length;
        return Arrays.equals(Arrays.copyOf(bytes, length), BYTE_ORDER_MARK)
                ? Arrays.copyOfRange(bytes, length, bytes.length)
                : bytes;
    }

    static byte[] requireUtf8(byte[] bytes, String origin) {
        CharsetDecoder decoder = StandardCharsets.UTF_8.newDecoder();
        ByteBuffer in = ByteBuffer.wrap(bytes);
        CharBuffer discarded = CharBuffer.allocate(4096);
        CoderResult result;
        do {
            result = decoder.decode(in, discarded.clear(), true);
        } while (result.isOverflow());
        if (result.isError()) {
            long line = 1 + IntStream.range(0, in.position()).filter(i -> bytes[i] == '\n').count();
            throw new ConfigException(
                    "%s: line %d: not UTF-8; save the file in that encoding"
                            .formatted(origin, line));
        }
        return bytes;
    }
}
