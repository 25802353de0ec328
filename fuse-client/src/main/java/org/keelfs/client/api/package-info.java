/** The file system as adapters see it: its operations, their parameters and their results. */
@NullMarked
package org.keelfs.client.api;

import org.jspecify.annotations.NullMarked;
