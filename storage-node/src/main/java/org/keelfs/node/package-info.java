/**
 * Assembles and runs a storage node. {@link StorageNode} is the process, {@link RunningNode}
 * creates its components and dispatches calls to them, and {@code MetadataLink} sends the
 * registration, heartbeats and chunk reports to the metadata server.
 */
@NullMarked
package org.keelfs.node;

import org.jspecify.annotations.NullMarked;
