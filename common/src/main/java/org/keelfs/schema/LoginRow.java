package org.keelfs.schema;

import com.google.protobuf.ByteString;
import java.util.SequencedMap;

/**
 * The credentials of a user.
 *
 * @param proofHash SHA-256 of the proof of her password or token; a reader of the rows cannot log
 *     in with it
 * @param wallet encrypted under her password or token
 * @param tokenUntilMs end of her token, milliseconds since 1970; 0: she has set a password
 * @param issuedMs latest time of issue of her certificates
 * @param copies the copies of her wallet under her recovery codes, by their ids, the oldest first;
 *     not to be changed
 */
public record LoginRow(
        byte[] proofHash,
        byte[] wallet,
        long tokenUntilMs,
        long issuedMs,
        SequencedMap<ByteString, ByteString> copies) {}
