package org.keelfs.it.history;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import java.nio.file.Path;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Fails as soon as a change to the mount removes the code that a {@link BrokenClient} replaces.
 * {@link BrokenClientTest} would notice that too, but CI does not run it.
 */
final class BrokenSourcesTest {
    @ParameterizedTest
    @MethodSource("org.keelfs.it.history.BrokenClient#all")
    void theDefectStillFitsTheSource(BrokenClient mutant) {
        Path root = Path.of(System.getProperty("keelfs.root", ".."));
        assertDoesNotThrow(() -> mutant.brokenSource(root));
    }
}
