package org.keelfs.node.store;

/** Listener for stored sectors in the log that become live or dead. */
@FunctionalInterface
public interface LiveBytes {
    /** Sectors at a location became live, or dead with a negative count. */
    void add(long location, int sectorCount);
}
