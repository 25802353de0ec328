/** Commands that set up a cluster, on one host or on several. */
@NullMarked
package org.keelfs.cli.cluster;

import org.jspecify.annotations.NullMarked;
