package org.keelfs.report;

import java.time.Duration;

/**
 * A problem or warning about the cluster, as the status shows it and as alerts report it. The
 * cluster is not healthy while it has any problem.
 *
 * @param key identifies the condition, and stays the same while it lasts, even if the text changes
 * @param alertAfter how long the condition must last before an alert is sent
 */
public record Concern(String key, String text, Duration alertAfter) {}
