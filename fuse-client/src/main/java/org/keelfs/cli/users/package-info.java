/**
 * Commands that manage users, groups, roles and host permissions, and that log a user in and out.
 */
@NullMarked
package org.keelfs.cli.users;

import org.jspecify.annotations.NullMarked;
