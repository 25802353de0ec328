package org.keelfs.schema;

/** The number of chunks or packs that a node set has. */
public record NodeSetCount(NodeSet nodeSet, long count) {}
