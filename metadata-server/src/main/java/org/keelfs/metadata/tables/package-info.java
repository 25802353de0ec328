/** The tables of the namespace as keys and values, in memory or in a store. */
@NullMarked
package org.keelfs.metadata.tables;

import org.jspecify.annotations.NullMarked;
