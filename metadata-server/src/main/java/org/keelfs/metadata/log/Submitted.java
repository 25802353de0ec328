package org.keelfs.metadata.log;

/**
 * An applied command.
 *
 * @param result the value that the command returned
 * @param position its place in the log, for {@link MetadataLog#sync}
 */
public record Submitted<T>(T result, long position) {}
