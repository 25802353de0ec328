package org.keelfs.client.api;

import org.keelfs.model.Attributes;

/** Attributes, and how long the kernel may cache them, in nanoseconds from now. */
public record CachedAttributes(Attributes attributes, long validNs) {}
