package org.keelfs.fuse.kernel;

import org.keelfs.fuse.kernel.protocol.InitFlag;

/**
 * What another process needs to know in order to serve an existing FUSE connection. The kernel
 * sends INIT only once.
 *
 * @param minor the minor version of the protocol that is in effect
 * @param kernelMinor the kernel's own minor version
 * @param flags the flags of INIT that are in effect
 * @param readers the number of descriptors of /dev/fuse that belong to the connection
 * @param mounted the mount's entry in mountinfo
 */
public record KernelConnection(
        int minor, int kernelMinor, long flags, int readers, MountPoint.Mounted mounted) {

    /** Whether the kernel can send unanswered requests again, as it can from Linux 6.9. */
    public boolean canResend() {
        return negotiation().has(InitFlag.HAS_RESEND);
    }

    Negotiation negotiation() {
        return new Negotiation(minor, flags, kernelMinor);
    }
}
