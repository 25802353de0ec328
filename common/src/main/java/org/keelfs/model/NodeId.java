package org.keelfs.model;

/**
 * Number of a storage node, from 1, never used twice. The metadata server gives it at the first
 * registration.
 */
public record NodeId(int value) implements Comparable<NodeId> {
    // Written out for speed, as in InodeId.
    @Override
    public boolean equals(Object other) {
        return other instanceof NodeId that && that.value == value;
    }

    @Override
    public int hashCode() {
        return Integer.hashCode(value);
    }

    @Override
    public int compareTo(NodeId other) {
        return Integer.compare(value, other.value);
    }

    /**
     * The node in a message.
     *
     * @param shared whether another store has this name. Commands then need the number
     */
    public String label(String name, boolean shared) {
        return shared ? name + " (--id " + value + ")" : name;
    }

    @Override
    public String toString() {
        return "n" + value;
    }
}
