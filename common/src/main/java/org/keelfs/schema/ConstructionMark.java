package org.keelfs.schema;

import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/**
 * Marks a directory as under construction: its builder may have changes there that the server lacks
 * (rule 1 of docs/design/suspension.md). The regular files that the builder makes there get the
 * same mark, which counts only while the directory still has it.
 */
public record ConstructionMark(SessionId builder, InodeId directory) {}
