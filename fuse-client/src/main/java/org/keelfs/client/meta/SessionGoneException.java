package org.keelfs.client.meta;

import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.rpc.Rpc;

/** EIO for a call that was bound to one session, which has been evicted. */
final class SessionGoneException extends FsException {
    private static final long serialVersionUID = 1L;

    SessionGoneException(Rpc<?, ?> method) {
        super(Errno.EIO, method + ": the session was evicted");
    }
}
