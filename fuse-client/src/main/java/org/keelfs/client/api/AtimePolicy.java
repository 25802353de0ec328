package org.keelfs.client.api;

import org.keelfs.model.Attributes;

/**
 * Which reads change access times: the mount options noatime, nodiratime and strictatime.
 *
 * @param isStrict whether a recent access time changes too
 */
public record AtimePolicy(boolean ofFiles, boolean ofDirectories, boolean isStrict) {
    public boolean notes(Attributes attributes) {
        return attributes.isDirectory() ? ofDirectories : ofFiles;
    }
}
