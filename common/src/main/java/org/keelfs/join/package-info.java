/**
 * The protocol by which a host without a certificate joins a cluster, the tokens that it uses, and
 * the later renewal of certificates.
 */
@NullMarked
package org.keelfs.join;

import org.jspecify.annotations.NullMarked;
