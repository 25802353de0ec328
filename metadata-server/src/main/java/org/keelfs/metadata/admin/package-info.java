/**
 * The services for administrators: cluster status, volumes, control of healing, and changes to
 * storage nodes.
 */
@NullMarked
package org.keelfs.metadata.admin;

import org.jspecify.annotations.NullMarked;
