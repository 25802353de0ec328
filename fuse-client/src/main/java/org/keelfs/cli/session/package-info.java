/** The connections, sessions and options that many commands share. */
@NullMarked
package org.keelfs.cli.session;

import org.jspecify.annotations.NullMarked;
