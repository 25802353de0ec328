/** Presents the state of a cluster, as text for users and as JSON for tools. */
@NullMarked
package org.keelfs.report;

import org.jspecify.annotations.NullMarked;
