package org.keelfs.metadata;

import java.util.function.Consumer;
import java.util.function.Supplier;
import org.keelfs.metadata.service.ServerDisk;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.security.tls.TlsIdentity;

/**
 * The parts of a metadata server's process that outlive its terms as leader.
 *
 * @param identity reads the server's current certificate
 * @param onFatal called for a failure that the server cannot survive, after which the process must
 *     exit
 */
record ServerParts(
        MetadataConfig config,
        Supplier<TlsIdentity> identity,
        RpcTransport transport,
        ServerMonitoring monitoring,
        ServerDisk disk,
        AuthorityParts authority,
        Consumer<Throwable> onFatal) {}
