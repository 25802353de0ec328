/**
 * The flock(2), fcntl(2) and OFD locks of one file. The server uses these types, and so does a
 * mount to which a file's locks are delegated.
 */
@NullMarked
package org.keelfs.lock;

import org.jspecify.annotations.NullMarked;
