package org.keelfs.client.api;

/** A file that one call has created and opened. */
public record Created(Entry entry, Opened opened) {}
