/** Ports for callers without a certificate: machines that join, browsers, Prometheus. */
@NullMarked
package org.keelfs.port;

import org.jspecify.annotations.NullMarked;
