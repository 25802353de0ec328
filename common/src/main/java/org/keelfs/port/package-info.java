/** Ports for callers without a certificate: hosts that join, browsers, Prometheus. */
@NullMarked
package org.keelfs.port;

import org.jspecify.annotations.NullMarked;
