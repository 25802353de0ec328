/** The command {@code keelfs doctor}, which checks a host and its connections to the cluster. */
@NullMarked
package org.keelfs.cli.doctor;

import org.jspecify.annotations.NullMarked;
