/**
 * Builds the records of the audit log and links them into hash chains. {@link CommandTrail} turns
 * namespace commands into events, {@link AuditPaths} and {@link AuditTexts} supply printable paths
 * and texts, and {@link AuditChains} stores the records. The code is deterministic, because the
 * time is passed as an argument.
 */
@NullMarked
package org.keelfs.audit;

import org.jspecify.annotations.NullMarked;
