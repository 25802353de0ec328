package org.keelfs.security.tls;

/** Role of a process in the cluster: the organisational unit in the subject of its certificate. */
public enum Role {
    CLIENT,
    NODE,
    METADATA,
    ADMIN,
    /** A user who has logged in. Only a login gives such a certificate. */
    PERSON
}
