package org.keelfs.wire;

import org.keelfs.register.NonVoting;
import org.keelfs.wire.proto.MetadataProto.NonVotingValue;

/**
 * Converts {@link NonVoting} to and from the message used in a node's registration and in the reply
 * to it.
 */
public final class NonVotingCodec {
    private NonVotingCodec() {}

    public static NonVotingValue encode(NonVoting nonVoting) {
        return NonVotingValue.newBuilder()
                .setBefore(nonVoting.before())
                .setGapFrom(nonVoting.gapFrom())
                .setGapUntil(nonVoting.gapUntil())
                .build();
    }

    public static NonVoting decode(NonVotingValue nonVoting) {
        return new NonVoting(
                nonVoting.getBefore(), nonVoting.getGapFrom(), nonVoting.getGapUntil());
    }
}
