package org.keelfs.schema;

import org.keelfs.model.VolumeRole;

/**
 * A user who has the keys of a private volume. The owner is a member too. The arrays must not be
 * modified.
 *
 * @param account the account as in the user's {@link UserRow}
 * @param slot the keys, encrypted under a secret from the user's wallet
 * @param offer a slot that another member has prepared for the owner; otherwise empty
 */
public record MemberRow(String user, String account, VolumeRole role, byte[] slot, byte[] offer) {}
