/**
 * The log-structured sector store of a storage node, with group commit, recovery and compaction. It
 * does not depend on the network.
 */
@NullMarked
package org.keelfs.node.store;

import org.jspecify.annotations.NullMarked;
