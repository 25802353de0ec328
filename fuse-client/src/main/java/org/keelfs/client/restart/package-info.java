/**
 * The record through which the process of a mount tells its successor what applications rely on,
 * even if it is killed (docs/design/restart.md).
 */
@NullMarked
package org.keelfs.client.restart;

import org.jspecify.annotations.NullMarked;
