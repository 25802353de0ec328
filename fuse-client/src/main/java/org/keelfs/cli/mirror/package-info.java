/**
 * The command {@code keelfs mirror}, which keeps a copy of a volume in another cluster
 * (docs/design/mirrors.md).
 *
 * <p>{@link MirrorAgent} watches both sites and decides what to do, {@link MirrorRounds} does it,
 * and {@link MirrorStream} moves the bytes. Each reaches a cluster through a {@link MirrorSite}.
 */
@NullMarked
package org.keelfs.cli.mirror;

import org.jspecify.annotations.NullMarked;
