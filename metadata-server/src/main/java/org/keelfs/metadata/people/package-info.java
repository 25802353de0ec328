/** Users, groups, roles and hosts, and the permissions that their sessions get. */
@NullMarked
package org.keelfs.metadata.people;

import org.jspecify.annotations.NullMarked;
