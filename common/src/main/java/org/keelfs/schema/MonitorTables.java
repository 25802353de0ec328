package org.keelfs.schema;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The monitoring state that is stored so that the next leader can continue where the last one
 * stopped.
 */
public interface MonitorTables {
    /**
     * A message to the administrators about a problem.
     *
     * @param key identifies the problem
     * @param sinceMs when the problem began, in milliseconds since 1970
     * @param over whether the message says that the problem is resolved
     */
    record Alert(String key, String text, long sinceMs, boolean over) {}

    /**
     * The alerts that the next leader has to know about.
     *
     * @param open those whose problems are not resolved yet
     * @param undelivered those that may not have reached the webhook or the mail system yet
     */
    record SentAlerts(List<Alert> open, List<Alert> undelivered) {}

    /**
     * The space of all storage nodes at one time.
     *
     * @param atS seconds since 1970
     */
    record SpacePoint(long atS, long usedBytes, long totalBytes) {}

    /** The key that signs the tokens for Prometheus, or null before the first start. */
    @Nullable String metricsKey();

    /** Replaces that key. */
    void putMetricsKey(String key);

    /** All sent alerts. */
    SentAlerts sentAlerts();

    /** Replaces all sent alerts. */
    void putSentAlerts(SentAlerts alerts);

    /** The history of the space, oldest first. */
    List<SpacePoint> spaceHistory();

    /** Adds a point to the history. */
    void putSpacePoint(SpacePoint point);

    /** Removes a point from the history. */
    void deleteSpacePoint(SpacePoint point);
}
