package org.keelfs.config;

import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.dataformat.yaml.YAMLFactory;
import com.fasterxml.jackson.dataformat.yaml.YAMLParser;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import org.keelfs.base.Printable;
import org.yaml.snakeyaml.error.Mark;
import org.yaml.snakeyaml.error.MarkedYAMLException;
import org.yaml.snakeyaml.scanner.ScannerException;

/**
 * Parses a YAML file of flat settings. Each value is the text that was written, because YAML's own
 * types would turn the volume {@code 007} into 7 and the rack {@code no} into false. Stateless.
 */
final class SettingsYaml {
    /** Far more than all settings with their comments, and little enough for any heap. */
    private static final int BYTES_MAX = 1 << 20;

    private static final YAMLFactory YAML = new YAMLFactory();

    /**
     * @param text empty for a line without a value, as {@code config describe} prints an empty text
     */
    record Value(String text, int line) {}

    private SettingsYaml() {}

    /** Returns the settings by key, in the order of the file. Throws {@link ConfigException}. */
    static Map<String, Value> read(Path file) {
        try (InputStream in = Files.newInputStream(file)) {
            byte[] text = TextInput.read(in, file.toString(), BYTES_MAX);
            try (YAMLParser parser = YAML.createParser(new String(text, StandardCharsets.UTF_8))) {
                return settings(file, parser);
            }
        } catch (NoSuchFileException e) {
            throw new ConfigException(file + ": no such configuration file");
        } catch (JacksonException e) {
            if (!(e.getCause() instanceof MarkedYAMLException marked)) {
                throw new ConfigException(
                        Printable.of(file + ": not YAML: " + e.getOriginalMessage()));
            }
            // The scanner notices a bad token only in a later line, but knows where it began.
            Mark mark =
                    marked instanceof ScannerException && marked.getContextMark() != null
                            ? marked.getContextMark()
                            : marked.getProblemMark();
            throw refused(file, mark.getLine() + 1, "not YAML: " + marked.getProblem());
        } catch (IOException e) {
            throw new ConfigException(file + ": cannot be read: " + e.getMessage());
        }
    }

    private static Map<String, Value> settings(Path file, YAMLParser parser) throws IOException {
        Map<String, Value> settings = new LinkedHashMap<>();
        JsonToken first = parser.nextToken();
        if (first == JsonToken.START_OBJECT) {
            while (parser.nextToken() == JsonToken.FIELD_NAME) {
                String key = parser.currentName();
                Value value = value(file, parser);
                if (settings.put(key, value) instanceof Value earlier) {
                    throw refused(
                            file,
                            value.line,
                            "setting '%s' is already in line %d".formatted(key, earlier.line));
                }
            }
        } else if (first != null && !parser.getText().isEmpty()) {
            throw refused(file, line(parser), "expected 'setting: value'");
        }
        if (parser.nextToken() != null) {
            throw refused(file, line(parser), "a second YAML document: remove the '---' before it");
        }
        return settings;
    }

    private static Value value(Path file, YAMLParser parser) throws IOException {
        String setting = "setting '" + parser.currentName() + "'";
        int line = line(parser);
        JsonToken token = parser.nextToken();
        if (!token.isScalarValue()) {
            throw refused(file, line, setting + " must be a single value");
        }
        if (parser.isCurrentAlias() || parser.getTypeId() != null) {
            throw refused(
                    file,
                    line,
                    setting + " is a YAML alias or has a tag: write the value itself, in quotes");
        }
        if (token == JsonToken.VALUE_NULL && !parser.getText().isEmpty()) {
            throw refused(
                    file,
                    line,
                    "%s is ambiguous: put %s in quotes, or remove the line for the default"
                            .formatted(setting, parser.getText()));
        }
        return new Value(parser.getText(), line);
    }

    private static int line(YAMLParser parser) {
        return parser.currentTokenLocation().getLineNr();
    }

    private static ConfigException refused(Path file, int line, String problem) {
        return new ConfigException(Printable.of(file + ": line " + line + ": " + problem));
    }
}
