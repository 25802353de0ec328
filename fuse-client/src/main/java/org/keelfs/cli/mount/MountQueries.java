package org.keelfs.cli.mount;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.file.Path;
import java.util.List;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.fuse.kernel.MountQuestions;

/** Queries the process that serves a local mount, and parses its JSON replies. Stateless. */
final class MountQueries {
    private MountQueries() {}

    /**
     * Sends a query whose reply is a list.
     *
     * @param question a constant of {@link org.keelfs.client.activity.MountInspector}
     */
    static <T> List<T> ask(Path mountPoint, String question, Class<T[]> type) {
        String answer = MountQuestions.ask(mountPoint, question);
        try {
            return List.of(new ObjectMapper().readValue(answer, type));
        } catch (JsonProcessingException e) {
            throw new CliException(
                    ExitCode.FAILURE, "the mount at " + mountPoint + " is of another version");
        }
    }
}
