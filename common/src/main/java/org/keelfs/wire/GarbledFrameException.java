package org.keelfs.wire;

/** Reports malformed bytes from the network. The connection to the sender is closed. */
public final class GarbledFrameException extends Exception {
    private static final long serialVersionUID = 1L;

    public GarbledFrameException(String message) {
        super(message, null, false, false);
    }
}
