/** The smoke tests of the quick tier: each promise and feature of the README, on real processes. */
@NullMarked
package org.keelfs.it.smoke;

import org.jspecify.annotations.NullMarked;
