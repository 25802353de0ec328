/** From an incoming call to the register state machine and to the store. */
@NullMarked
package org.keelfs.node.service;

import org.jspecify.annotations.NullMarked;
