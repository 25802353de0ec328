/**
 * The applications and the administrator of a simulated cluster, and the models that check their
 * results.
 */
@NullMarked
package org.keelfs.it.system.workload;

import org.jspecify.annotations.NullMarked;
