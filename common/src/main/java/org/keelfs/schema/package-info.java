/**
 * Defines the metadata as immutable rows, and the interfaces of the tables that hold them. {@link
 * NamespaceTables} is the part that namespace commands use, both on the server and in a mount.
 * {@link Tables} extends it to everything that the metadata server keeps. The package {@code
 * tables} implements the storage.
 */
@NullMarked
package org.keelfs.schema;

import org.jspecify.annotations.NullMarked;
