package org.keelfs.base;

import java.util.List;

/**
 * A release, with the numbers of its protocol and of what it stores (docs/design/releases.md).
 * Every later release opens these stores, and the next one also speaks this protocol.
 */
public record KnownRelease(String version, int protocol, int metadataFormat, int nodeFormat) {
    /** All releases, ending with the one that this build is or will become. The list only grows. */
    public static final List<KnownRelease> ALL =
            List.of(
                    new KnownRelease("0.1.0", 12, 11, 8),
                    new KnownRelease("0.2.0", 13, 12, 9),
                    new KnownRelease("0.3.0", 14, 13, 9),
                    new KnownRelease("0.4.0", 15, 14, 9));

    public static final KnownRelease FIRST = ALL.getFirst();

    /** The release that may run in the same cluster, during an upgrade. */
    public static final KnownRelease PREVIOUS = ALL.get(ALL.size() - 2);

    public static final KnownRelease CURRENT = ALL.getLast();

    /** Names the release that introduced a version of the protocol. */
    public static String ofProtocol(int protocol) {
        return ALL.stream()
                .filter(release -> release.protocol == protocol)
                .map(release -> "release " + release.version)
                .findFirst()
                .orElse("protocol " + protocol);
    }
}
