package org.keelfs.it.system.weave;

/** The simulator's classes cannot be prepared. The message is one line for the user. */
public final class WeavingException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public WeavingException(String message) {
        super(message);
    }

    /** The simulator relies on internals of the JDK, which any release may change. */
    public static WeavingException ofUnsupportedJdk(String detail) {
        return new WeavingException(
                "the simulator does not support JDK %s: %s".formatted(Runtime.version(), detail));
    }
}
