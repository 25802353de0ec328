/** Quotas in a mount: what is left of them, and the refusal of calls that would exceed one. */
@NullMarked
package org.keelfs.client.quota;

import org.jspecify.annotations.NullMarked;
