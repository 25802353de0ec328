/**
 * The identifiers and value types of the file system, such as inode ids, names, attributes and
 * sector ranges. They contain no logic beyond ordering and arithmetic.
 */
@CheckReturnValue
@NullMarked
package org.keelfs.model;

import com.google.errorprone.annotations.CheckReturnValue;
import org.jspecify.annotations.NullMarked;
