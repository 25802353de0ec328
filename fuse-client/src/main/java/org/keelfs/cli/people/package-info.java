/** Commands about users, groups, roles and the rights of hosts, and the login of a person. */
@NullMarked
package org.keelfs.cli.people;

import org.jspecify.annotations.NullMarked;
