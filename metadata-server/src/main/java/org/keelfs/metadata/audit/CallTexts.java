package org.keelfs.metadata.audit;

import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.OneofDescriptor;
import com.google.protobuf.Message;
import java.util.List;
import java.util.Locale;
import java.util.StringJoiner;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.keelfs.base.Errno;
import org.keelfs.rpc.Rpc;

/**
 * Formats any call as text for the audit log, from the fields of its protobuf messages. Secrets are
 * never shown, because bytes fields and fields whose name suggests a secret are omitted. Stateless.
 */
final class CallTexts {
    private static final Pattern SECRET =
            Pattern.compile("password|token|secret|proof|key|wallet|code");

    private CallTexts() {}

    /** A name of a constant or field, as on the command line. */
    static String word(String name) {
        return name.toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** The method, and the alternative that the request has chosen: "volume-create". */
    static String action(Rpc<?, ?> method, Message request) {
        for (OneofDescriptor oneof : request.getDescriptorForType().getRealOneofs()) {
            if (request.hasOneof(oneof)) {
                return word(method + "_" + request.getOneofFieldDescriptor(oneof).getName());
            }
        }
        return word(method.name());
    }

    /** The fields of a request: "node=node2 duty=drained". */
    static String detail(Message request) {
        var words = new StringJoiner(" ");
        for (FieldDescriptor field : request.getDescriptorForType().getFields()) {
            boolean isEnum = field.getJavaType() == FieldDescriptor.JavaType.ENUM;
            boolean isSet =
                    field.isRepeated()
                            ? request.getRepeatedFieldCount(field) > 0
                            : request.hasField(field) || (isEnum && !field.hasPresence());
            if (!isSet
                    || field.getJavaType() == FieldDescriptor.JavaType.BYTE_STRING
                    || SECRET.matcher(field.getName()).find()) {
                continue;
            }
            String value = value(request.getField(field));
            if (field.getRealContainingOneof() != null) {
                words.add(value);
            } else {
                words.add(word(field.getName()) + (value.equals("true") ? "" : "=" + value));
            }
        }
        return words.toString();
    }

    private static String value(Object value) {
        return switch (value) {
            case Message inner -> detail(inner);
            case EnumValueDescriptor constant -> word(constant.getName());
            case List<?> list ->
                    list.stream().map(CallTexts::value).collect(Collectors.joining(","));
            case Integer number -> Integer.toUnsignedString(number);
            default -> value.toString();
        };
    }

    /** The errno in a reply. A reply with a text in the field "refused" counts as EPERM. */
    static int errno(Message reply) {
        FieldDescriptor errno = reply.getDescriptorForType().findFieldByName("errno");
        if (errno != null && reply.getField(errno) instanceof Integer number) {
            return number;
        }
        FieldDescriptor refused = reply.getDescriptorForType().findFieldByName("refused");
        return refused != null && reply.hasField(refused) ? Errno.EPERM.number() : 0;
    }
}
