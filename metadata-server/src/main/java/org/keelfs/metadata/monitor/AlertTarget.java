package org.keelfs.metadata.monitor;

import java.io.IOException;
import java.time.Duration;
import org.keelfs.schema.MonitorTables.Alert;

/** A receiver of alerts. Thread-safe. */
public interface AlertTarget {
    /** How long a receiver may take to accept a connection, and to answer. */
    Duration TIMEOUT = Duration.ofSeconds(20);

    /**
     * Returns the name of the setting that holds the address. Messages name the setting, because
     * the address may contain a secret.
     */
    String setting();

    /** Makes one attempt to hand over an alert of this cluster. */
    void send(String cluster, Alert alert) throws IOException, InterruptedException;
}
