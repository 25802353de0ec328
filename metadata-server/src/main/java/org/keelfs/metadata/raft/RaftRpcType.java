package org.keelfs.metadata.raft;

import org.apache.ratis.conf.Parameters;
import org.apache.ratis.rpc.RpcFactory;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.ServerFactory;

/** Gives Ratis a {@link RaftLink} as its transport. Ratis makes this object by reflection. */
public final class RaftRpcType implements RpcType {
    /** Key of the link in Ratis' parameters. */
    static final String LINK = "keelfs.link";

    @Override
    public String name() {
        return RaftRpcType.class.getName();
    }

    @Override
    public RpcFactory newFactory(Parameters parameters) {
        RaftLink link = parameters.getNonNull(LINK, RaftLink.class);
        return new ServerFactory() {
            @Override
            public RaftServerRpc newRaftServerRpc(RaftServer server) {
                return link;
            }

            @Override
            public RpcType getRpcType() {
                return RaftRpcType.this;
            }
        };
    }
}
