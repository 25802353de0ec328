package org.keelfs.client.api;

/** Answer to statfs(2). A block has 4096 bytes. */
public record FileSystemStatistics(
        long blocks, long blocksFree, long inodes, long inodesFree, int nameBytesMax) {}
