package org.keelfs.schema;

import com.google.protobuf.ByteString;
import java.util.SequencedMap;

/**
 * The credentials of a user.
 *
 * @param proofHash SHA-256 of the proof of the user's password or token, so that someone who reads
 *     the rows cannot log in with it
 * @param wallet encrypted under the user's password or token
 * @param tokenUntilMs when the token expires, in milliseconds since 1970; 0 once the user has set a
 *     password
 * @param issuedMs latest issue time of the user's certificates
 * @param copies copies of the wallet encrypted under the user's recovery codes, by id, oldest
 *     first; must not be modified
 */
public record LoginRow(
        byte[] proofHash,
        byte[] wallet,
        long tokenUntilMs,
        long issuedMs,
        SequencedMap<ByteString, ByteString> copies) {}
