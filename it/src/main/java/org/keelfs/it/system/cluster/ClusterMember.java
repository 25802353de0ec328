package org.keelfs.it.system.cluster;

import org.keelfs.it.system.host.VirtualHost;
import org.keelfs.it.system.host.VirtualProcess;

/** A simulated host that runs one Keelfs daemon, and into which a fault can be injected. */
public sealed interface ClusterMember permits ServerHost, MountHost {
    VirtualHost host();

    /** The daemon that was started last. */
    VirtualProcess process();

    /** Starts the daemon, unless it is running. */
    void start();

    /** Kills the daemon, as SIGKILL does. */
    void kill();
}
