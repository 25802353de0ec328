package org.keelfs.model;

/**
 * The number of a storage node, from 1 and never reused. The metadata server assigns it at the
 * first registration.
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
     * Returns the node's label for messages.
     *
     * @param shared whether another store has the same name, in which case commands need the number
     */
    public String label(String name, boolean shared) {
        return shared ? name + " (--id " + value + ")" : name;
    }

    @Override
    public String toString() {
        return "n" + value;
    }
}
