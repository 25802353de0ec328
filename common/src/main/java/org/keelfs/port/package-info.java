/** Listening ports for clients without a certificate: joining hosts, browsers and Prometheus. */
@NullMarked
package org.keelfs.port;

import org.jspecify.annotations.NullMarked;
