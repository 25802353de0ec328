/**
 * The rows of the metadata, and the interfaces of their tables. The package {@code tables} stores
 * them.
 */
@NullMarked
package org.keelfs.schema;

import org.jspecify.annotations.NullMarked;
