/** Output of commands: errors, exit codes, JSON and progress. */
@NullMarked
package org.keelfs.cli.output;

import org.jspecify.annotations.NullMarked;
