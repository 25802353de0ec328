package org.keelfs.metadata.log;

import java.util.concurrent.Executor;
import org.keelfs.base.Clock;

/**
 * What every service of the metadata server runs on.
 *
 * @param executor runs all calls one after another, and owns all state in memory
 */
public record ServiceContext(MetadataLog log, Executor executor, Clock clock) {}
