/** Block devices: files of a volume, used by one host or by many (DESIGN, "Block devices"). */
@NullMarked
package org.keelfs.client.block;

import org.jspecify.annotations.NullMarked;
