/** How a host without a certificate asks to join a cluster. */
@NullMarked
package org.keelfs.join;

import org.jspecify.annotations.NullMarked;
