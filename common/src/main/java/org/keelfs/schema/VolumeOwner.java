package org.keelfs.schema;

/**
 * The owner of a private volume, and the state of its keys.
 *
 * @param account the account as in her {@link PersonRow}
 * @param revocation name of the {@link RevocationRow} with the highest generation ever; unique
 * @param generation the generation of the keys in the members' slots, from 0
 * @param digest the digest of those keys; tells nothing about them; not to be changed
 */
public record VolumeOwner(
        String user, String account, String revocation, int generation, byte[] digest) {
    /** A copy of this owner after a change of the slots. */
    public VolumeOwner withKeys(int newGeneration, byte[] newDigest) {
        return new VolumeOwner(user, account, revocation, newGeneration, newDigest);
    }
}
