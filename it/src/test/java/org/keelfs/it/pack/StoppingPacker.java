package org.keelfs.it.pack;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.keelfs.client.pack.PackStep;

/** A process that packs the first chunk of a file up to a step, and waits there to be killed. */
final class StoppingPacker {
    private StoppingPacker() {}

    /**
     * Arguments: configuration, state directory, file, step. Creates the file "stopped" in the
     * state directory.
     */
    public static void main(String[] arguments) {
        Path state = Path.of(arguments[1]);
        try (var host = new PackHost(Path.of(arguments[0]), state)) {
            host.packer()
                    .observe(
                            step -> {
                                if (step == PackStep.valueOf(arguments[3])) {
                                    stop(state);
                                }
                            });
            var _ = host.pack(arguments[2], 0, PackFaultsTest.OPTIONS);
        }
    }

    private static void stop(Path state) {
        try {
            Files.createFile(state.resolve("stopped"));
            var _ = System.in.read(); // Ends when the test does.
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
