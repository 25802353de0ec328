/** Notices that the database is an older copy, and keeps the server from doing harm with it. */
@NullMarked
package org.keelfs.metadata.restore;

import org.jspecify.annotations.NullMarked;
