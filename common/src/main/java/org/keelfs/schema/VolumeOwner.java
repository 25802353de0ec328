package org.keelfs.schema;

/**
 * The owner of a private volume, and the state of its keys.
 *
 * @param account the account as in the owner's {@link UserRow}
 * @param revocation unique name of the {@link RevocationRow} that records the highest generation
 *     ever used
 * @param generation the generation of the keys in the members' slots, starting at 0
 * @param digest a digest of those keys, which reveals nothing about them; must not be modified
 */
public record VolumeOwner(
        String user, String account, String revocation, int generation, byte[] digest) {
    /** A copy of this owner after a change of the slots. */
    public VolumeOwner withKeys(int newGeneration, byte[] newDigest) {
        return new VolumeOwner(user, account, revocation, newGeneration, newDigest);
    }
}
