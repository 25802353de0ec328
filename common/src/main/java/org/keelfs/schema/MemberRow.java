package org.keelfs.schema;

import org.keelfs.model.VolumeRole;

/**
 * A user who has the keys of a private volume. The owner is a member too. No array may be changed.
 *
 * @param account the account as in her {@link PersonRow}
 * @param slot the keys, encrypted under a secret of her wallet
 * @param offer a slot that another member has made for the owner; else empty
 */
public record MemberRow(String user, String account, VolumeRole role, byte[] slot, byte[] offer) {}
