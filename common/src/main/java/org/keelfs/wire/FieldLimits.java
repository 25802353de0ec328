package org.keelfs.wire;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.DescriptorProtos.FieldOptions;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.DiscardUnknownFieldsParser;
import com.google.protobuf.ExtensionLite;
import com.google.protobuf.Message;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import com.google.protobuf.WireFormat;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Printable;
import org.keelfs.wire.proto.LimitsProto;

/**
 * Protects a server from oversized messages by checking an encoded message against the limits of
 * its fields (limits.proto). The check runs before decoding, because two bytes of a frame can
 * expand into an object of fifty. Thread-safe.
 */
public final class FieldLimits {
    /** Heap limit for one decoded message. The longest legitimate ones need 15 MB. */
    private static final long HEAP_BYTES_MAX = 16 << 20;

    /**
     * A server holds three copies of a message's bytes: encoded, decoded, and as its own values.
     */
    private static final int COPIES = 3;

    /** Estimated heap for a nested message or string. */
    private static final int OBJECT_BYTES = 64;

    private static final Map<Parser<?>, Shape> SHAPES = new ConcurrentHashMap<>();

    /** The fields of a kind of message, by number. */
    private record Shape(String name, int fieldCount, @Nullable Rule[] byNumber) {}

    /** The limits of a field. */
    private record Rule(
            FieldDescriptor field,
            int wireType,
            int countMax,
            int bytesMax,
            int totalBytesMax,
            @Nullable Shape inner) {}

    private final byte[] bytes;
    private final CodedInputStream in;
    private long heapBytes;

    private FieldLimits(byte[] bytes) {
        this.bytes = bytes;
        this.in = CodedInputStream.newInstance(bytes);
        this.heapBytes = (long) COPIES * bytes.length;
    }

    /**
     * Checks a message, and overwrites the control characters in its strings with question marks,
     * so that text from a peer cannot control a terminal later.
     *
     * @param parser the parser for the message's type
     * @return the approximate number of heap bytes that the message will need
     * @throws IOException with a one-line message, if the message is malformed or exceeds a limit
     */
    public static long check(byte[] message, Parser<?> parser) throws IOException {
        Shape shape = SHAPES.get(parser);
        if (shape == null) {
            shape = shapeOf(((Message) parser.parseFrom(new byte[0])).getDescriptorForType());
            SHAPES.put(parser, shape);
        }
        var check = new FieldLimits(message);
        check.message(shape);
        return check.heapBytes;
    }

    /**
     * Decodes a message that has passed {@link #check}, without its unknown fields. These fields
     * have no limits, so no server may keep them.
     */
    @SuppressWarnings("unchecked") // Generated messages are never lite, as check() requires.
    public static <M extends MessageLite> M decode(byte[] message, Parser<M> parser)
            throws IOException {
        return (M) DiscardUnknownFieldsParser.wrap((Parser<Message>) parser).parseFrom(message);
    }

    private static Shape shapeOf(Descriptor message) {
        List<FieldDescriptor> fields = message.getFields();
        int last = fields.stream().mapToInt(FieldDescriptor::getNumber).max().orElse(0);
        var byNumber = new @Nullable Rule[last + 1];
        for (FieldDescriptor field : fields) {
            boolean nested = field.getType() == FieldDescriptor.Type.MESSAGE;
            byNumber[field.getNumber()] =
                    new Rule(
                            field,
                            field.getLiteType().getWireType(),
                            // A singular field may occur only once, because the parser would
                            // concatenate the lists of a message that occurs twice.
                            field.isRepeated() ? limit(field, LimitsProto.maxCount) : 1,
                            limit(field, LimitsProto.maxBytes),
                            limit(field, LimitsProto.maxTotalBytes),
                            nested ? shapeOf(field.getMessageType()) : null);
        }
        return new Shape(message.getName(), fields.size(), byNumber);
    }

    private static int limit(FieldDescriptor field, ExtensionLite<FieldOptions, Integer> option) {
        int limit = field.getOptions().getExtension(option);
        return limit == 0 ? FrameCodec.FRAME_BYTES_MAX : limit;
    }

    private void message(Shape shape) throws IOException {
        // Elements and bytes of each field so far.
        var used = new int[2 * shape.fieldCount()];
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            int number = WireFormat.getTagFieldNumber(tag);
            int wireType = WireFormat.getTagWireType(tag);
            Rule rule = number < shape.byNumber().length ? shape.byNumber()[number] : null;
            boolean hasLength = wireType == WireFormat.WIRETYPE_LENGTH_DELIMITED;
            if (rule == null && wireType != WireFormat.WIRETYPE_START_GROUP && in.skipField(tag)) {
                continue; // The peer may run a newer release. Decoding drops the field.
            }
            // Reject a field with the wrong wire type, because the parser would treat it as an
            // unknown field.
            if (rule == null
                    || (wireType != rule.wireType() && !(hasLength && rule.field().isPackable()))) {
                throw new IOException(shape.name() + " has no such field " + number);
            }
            int at = 2 * rule.field().getIndex();
            if (hasLength) {
                int length = in.readRawVarint32();
                int outer = in.pushLimit(length);
                require(length <= rule.bytesMax(), rule, rule.bytesMax(), "bytes");
                used[at + 1] += length;
                require(used[at + 1] <= rule.totalBytesMax(), rule, rule.totalBytesMax(), "bytes");
                used[at] += contents(rule, length);
                in.popLimit(outer);
            } else {
                boolean _ = in.skipField(tag);
                used[at]++;
            }
            require(used[at] <= rule.countMax(), rule, rule.countMax(), "elements");
            if (heapBytes > HEAP_BYTES_MAX) {
                throw new IOException(shape.name() + " is one of too many parts of a message");
            }
        }
    }

    /** Reads a value that has a length. Returns the number of its elements. */
    private int contents(Rule rule, int length) throws IOException {
        if (rule.wireType() != WireFormat.WIRETYPE_LENGTH_DELIMITED) {
            int count = 0;
            for (; !in.isAtEnd(); count++) {
                boolean _ = in.skipField(rule.wireType());
            }
            heapBytes += (long) count * Long.BYTES;
            return count;
        }
        heapBytes += OBJECT_BYTES;
        if (rule.inner() != null) {
            message(rule.inner());
        } else {
            int from = in.getTotalBytesRead();
            in.skipRawBytes(length);
            if (rule.field().getType() == FieldDescriptor.Type.STRING) {
                hideControls(from, from + length);
            }
        }
        return 1;
    }

    /**
     * Replaces the control characters in a string with question marks. Invalid UTF-8 is left for
     * the parser to reject. No control character is longer than three bytes.
     */
    private void hideControls(int from, int end) {
        for (int at = from; at < end; at++) {
            int first = bytes[at] & 0xff;
            int length =
                    first < 0x80 ? 1 : (first >> 5) == 0b110 ? 2 : (first >> 4) == 0b1110 ? 3 : 0;
            if (length > 0
                    && at + length <= end
                    && Printable.isControl(
                            length == 1
                                    ? first
                                    : new String(bytes, at, length, StandardCharsets.UTF_8)
                                            .charAt(0))) {
                Arrays.fill(bytes, at, at + length, (byte) '?');
            }
        }
    }

    private static void require(boolean holds, Rule rule, int max, String unit) throws IOException {
        if (!holds) {
            FieldDescriptor field = rule.field();
            throw new IOException(
                    "%s.%s has more than %d %s"
                            .formatted(
                                    field.getContainingType().getName(),
                                    field.getName(),
                                    max,
                                    unit));
        }
    }
}
