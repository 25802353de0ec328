/** State of inodes on this mount: handles, unsent attributes, pins and write errors. */
@NullMarked
package org.keelfs.client.inode;

import org.jspecify.annotations.NullMarked;
