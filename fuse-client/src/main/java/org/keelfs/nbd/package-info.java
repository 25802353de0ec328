/**
 * Serves a block device on a Unix socket, by the Network Block Device protocol. The source of all
 * names and numbers is the protocol document, doc/proto.md of github.com/NetworkBlockDevice/nbd.
 */
@NullMarked
package org.keelfs.nbd;

import org.jspecify.annotations.NullMarked;
