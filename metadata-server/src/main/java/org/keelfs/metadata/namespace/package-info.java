/**
 * Changes and searches of the namespace that only the server performs, such as creating a volume's
 * root directory or removing a volume. The commands that mounts evaluate too are in {@code
 * org.keelfs.namespace}.
 */
@NullMarked
package org.keelfs.metadata.namespace;

import org.jspecify.annotations.NullMarked;
