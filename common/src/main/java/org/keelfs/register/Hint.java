package org.keelfs.register;

/** The epoch and digest that a writer hands over with its lease (rule R4). */
public record Hint(long sealed, Digest digest) {}
