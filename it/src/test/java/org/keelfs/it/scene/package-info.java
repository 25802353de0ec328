/** Scenes: tests with particular faults, which run in the simulator of the whole system. */
@NullMarked
package org.keelfs.it.scene;

import org.jspecify.annotations.NullMarked;
