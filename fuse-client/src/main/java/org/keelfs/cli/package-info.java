/** The entry of the command line. The commands are in the packages below. */
@NullMarked
package org.keelfs.cli;

import org.jspecify.annotations.NullMarked;
