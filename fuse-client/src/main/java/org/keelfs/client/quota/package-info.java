/**
 * Enforces quotas within a mount: tracks the remaining headroom and refuses calls that would exceed
 * a quota.
 */
@NullMarked
package org.keelfs.client.quota;

import org.jspecify.annotations.NullMarked;
