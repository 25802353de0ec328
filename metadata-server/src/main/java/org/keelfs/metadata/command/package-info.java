/** Entries of the metadata log. Each command changes the tables all or nothing. */
@NullMarked
package org.keelfs.metadata.command;

import org.jspecify.annotations.NullMarked;
