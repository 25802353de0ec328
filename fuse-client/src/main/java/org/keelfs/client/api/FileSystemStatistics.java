package org.keelfs.client.api;

/** The result of statfs(2). A block has 4096 bytes. */
public record FileSystemStatistics(
        long blocks, long blocksFree, long inodes, long inodesFree, int nameBytesMax) {}
