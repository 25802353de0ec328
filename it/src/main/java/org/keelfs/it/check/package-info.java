/** Records the history of reads and writes of sectors, and checks that it is linearizable. */
@NullMarked
package org.keelfs.it.check;

import org.jspecify.annotations.NullMarked;
