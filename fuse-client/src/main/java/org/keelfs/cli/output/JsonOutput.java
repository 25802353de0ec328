package org.keelfs.cli.output;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectWriter;
import java.util.HexFormat;
import java.util.function.Function;
import org.keelfs.base.Printable;

/** Formats machine-readable output as JSON. Stateless. */
public final class JsonOutput {
    private JsonOutput() {}

    /** Prints a value of records and lists as JSON. */
    public static void print(Object value) {
        System.out.println(text(value));
    }

    public static String text(Object value) {
        return text(new ObjectMapper().writerWithDefaultPrettyPrinter(), value);
    }

    /**
     * Returns a function that formats each value as one line of JSON, for a listing of unbounded
     * length.
     */
    public static Function<Object, String> lines() {
        ObjectWriter writer = new ObjectMapper().writer();
        return value -> text(writer, value);
    }

    private static String text(ObjectWriter writer, Object value) {
        try {
            String json = writer.writeValueAsString(value);
            // Jackson escapes only the control characters below the space.
            var text = new StringBuilder();
            for (int i = 0; i < json.length(); i++) {
                char c = json.charAt(i);
                if (c > ' ' && Printable.isControl(c)) {
                    text.append("\\u").append(HexFormat.of().toHexDigits(c));
                } else {
                    text.append(c);
                }
            }
            return text.toString();
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("records always become JSON", e);
        }
    }
}
