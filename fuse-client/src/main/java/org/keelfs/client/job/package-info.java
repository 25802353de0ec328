/**
 * The jobs that use a mount, and the stops that keep a job from going on after it has lost a change
 * or a lock (docs/design/suspension.md).
 */
@NullMarked
package org.keelfs.client.job;

import org.jspecify.annotations.NullMarked;
