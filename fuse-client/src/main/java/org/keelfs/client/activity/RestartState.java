package org.keelfs.client.activity;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;

/**
 * The reply to {@link MountInspector#RESTART} and {@link MountInspector#RESTART_STATE}, as JSON.
 * The format must stay compatible, because during an upgrade the command and the mount can run
 * different releases.
 *
 * @param pid the process that serves the mount
 * @param version the release of that process
 * @param restarts the number of planned restarts of the mount so far
 * @param crashes the number of times that a process has taken over after a crash
 * @param step what a restart in progress is doing; empty if none is in progress
 * @param failure why the latest restart of this process has failed; empty if it has not
 * @param pausedMs how long applications waited when this process took over
 * @param obstacle why the mount cannot be restarted at all; empty if it can
 */
public record RestartState(
        long pid,
        String version,
        int restarts,
        int crashes,
        String step,
        String failure,
        long pausedMs,
        String obstacle) {
    /** Parses the answer of a mount, which may be of a later release. */
    public static RestartState parse(String json) throws IOException {
        return new ObjectMapper()
                .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                .readValue(json, RestartState.class);
    }
}
