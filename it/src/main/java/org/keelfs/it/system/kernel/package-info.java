/**
 * A model of the Linux kernel above a mount: its processes, its locks and its dirty mapped pages.
 */
@NullMarked
package org.keelfs.it.system.kernel;

import org.jspecify.annotations.NullMarked;
