package org.keelfs.schema;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The monitoring state that is stored so that the next leader can continue where the last one
 * stopped.
 */
public interface MonitorTables {
    /**
     * An alert that was sent for a problem that is not resolved yet.
     *
     * @param sinceMs when the problem began, in milliseconds since 1970
     */
    record SentAlert(String key, String text, long sinceMs) {}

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
    List<SentAlert> sentAlerts();

    /** Replaces all sent alerts. */
    void putSentAlerts(List<SentAlert> alerts);

    /** The history of the space, oldest first. */
    List<SpacePoint> spaceHistory();

    /** Adds a point to the history. */
    void putSpacePoint(SpacePoint point);

    /** Removes a point from the history. */
    void deleteSpacePoint(SpacePoint point);
}
