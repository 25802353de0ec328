/** Commands that call the metadata server as an administrator. */
@NullMarked
package org.keelfs.cli.admin;

import org.jspecify.annotations.NullMarked;
