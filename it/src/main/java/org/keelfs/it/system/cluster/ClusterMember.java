package org.keelfs.it.system.cluster;

import org.keelfs.it.system.host.VirtualHost;
import org.keelfs.it.system.host.VirtualProcess;

/** A host with one daemon of Keelfs, which a fault can hit. */
public sealed interface ClusterMember permits ServerHost, MountHost {
    VirtualHost host();

    /** The daemon that was started last. */
    VirtualProcess process();

    /** Starts the daemon, unless it is running. */
    void start();

    /** Kills the daemon, as SIGKILL does. */
    void kill();
}
