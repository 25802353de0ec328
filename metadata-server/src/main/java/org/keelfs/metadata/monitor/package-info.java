/**
 * Watches the cluster: alerts, history, metrics, and the dashboard for browsers.
 *
 * <p>{@link Monitor} polls the cluster's status. {@link Alerts} decides which problems to report,
 * and {@link AlertSender} delivers them. {@link DashboardPort} accepts HTTPS requests and passes
 * them to the leader's {@link Dashboard}, which shows the monitor's results and calls the server's
 * services through {@link OwnCalls}.
 */
@NullMarked
package org.keelfs.metadata.monitor;

import org.jspecify.annotations.NullMarked;
