package org.keelfs.metadata;

import java.util.function.Consumer;
import java.util.function.Supplier;
import org.keelfs.metadata.service.ServerDisk;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.security.tls.TlsIdentity;

/**
 * The parts of a metadata server's process that outlive its terms.
 *
 * @param identity reads the server's present certificate
 * @param onFatal called for a failure that the server cannot survive: the process has to end
 */
record ServerParts(
        MetadataConfig config,
        Supplier<TlsIdentity> identity,
        RpcTransport transport,
        ServerMonitoring monitoring,
        ServerDisk disk,
        AuthorityParts authority,
        Consumer<Throwable> onFatal) {}
