package org.keelfs.namespace;

import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** Identifies a directory entry, which need not exist, by its directory and its name. */
public record EntryName(InodeId directory, Name name) {}
