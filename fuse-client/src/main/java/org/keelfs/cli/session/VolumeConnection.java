package org.keelfs.cli.session;

/** A connection to the metadata server for calls about one volume. It has no session and no key. */
public record VolumeConnection(AdminConnection server, String volume) implements AutoCloseable {
    @Override
    public void close() {
        server.close();
    }
}
