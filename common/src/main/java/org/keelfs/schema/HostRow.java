package org.keelfs.schema;

import org.keelfs.model.SessionPrivileges;

/**
 * The permissions of a host in all volumes that its certificate names.
 *
 * @param name the name in its certificate
 * @param account the account in its certificate; may be empty
 */
public record HostRow(String name, String account, SessionPrivileges privileges) {}
