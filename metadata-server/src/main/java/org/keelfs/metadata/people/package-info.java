/** Users, groups, roles and hosts, and the rights that their sessions get. */
@NullMarked
package org.keelfs.metadata.people;

import org.jspecify.annotations.NullMarked;
