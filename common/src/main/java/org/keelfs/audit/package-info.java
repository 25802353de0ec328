/**
 * The records of the audit log, their hash chains and their texts. Deterministic: time is an
 * argument.
 */
@NullMarked
package org.keelfs.audit;

import org.jspecify.annotations.NullMarked;
