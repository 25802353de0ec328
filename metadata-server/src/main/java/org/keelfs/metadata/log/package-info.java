/** The metadata log: submit and sync. */
@NullMarked
package org.keelfs.metadata.log;

import org.jspecify.annotations.NullMarked;
