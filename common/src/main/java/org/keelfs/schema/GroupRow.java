package org.keelfs.schema;

/** A group of users. The primary group of a user has no row. */
public record GroupRow(String name, int gid) {}
