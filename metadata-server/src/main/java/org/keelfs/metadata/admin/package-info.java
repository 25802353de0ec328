/** Answers administrators: status, volumes, healing and changes of nodes. */
@NullMarked
package org.keelfs.metadata.admin;

import org.jspecify.annotations.NullMarked;
