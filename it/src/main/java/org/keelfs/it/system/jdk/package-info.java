/** The one class of the simulator that becomes part of the module java.base. */
@NullMarked
package org.keelfs.it.system.jdk;

import org.jspecify.annotations.NullMarked;
