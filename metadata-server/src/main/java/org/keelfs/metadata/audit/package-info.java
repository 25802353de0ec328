/** The audit log: who did what, when, and with what result. */
@NullMarked
package org.keelfs.metadata.audit;

import org.jspecify.annotations.NullMarked;
