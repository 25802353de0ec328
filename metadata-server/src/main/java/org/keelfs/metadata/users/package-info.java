/** Users, groups, roles and hosts, and the permissions that their sessions get. */
@NullMarked
package org.keelfs.metadata.users;

import org.jspecify.annotations.NullMarked;
