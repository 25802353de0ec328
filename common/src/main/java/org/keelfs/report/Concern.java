package org.keelfs.report;

import java.time.Duration;

/**
 * A problem of the cluster. With any problem the cluster is not healthy.
 *
 * @param key the same while the matter is the same, though its text may change
 * @param alertAfter an alert is sent when it lasts for this long
 */
public record Concern(String key, String text, Duration alertAfter) {}
