package org.keelfs.client.transfer;

/** An option for the import of a Keelfs export. */
public enum ImportOption {
    /** Applies the stream even if the directory is not in the expected state. */
    FORCE,
    /** Removes the entries that a full export lacks. */
    DELETE,
    /** Discards the changes since the last import, and keeps a snapshot for doing so again. */
    ROLLBACK
}
