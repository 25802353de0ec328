package org.keelfs.it.system;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.fail;
import static org.keelfs.it.scene.SceneRunner.ROOT;

import java.io.IOException;
import java.lang.reflect.Method;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.scene.SceneRunner;
import org.keelfs.it.system.weave.ProductVariant;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Shows that the simulator finds the deliberate defects in {@code it/variants}. The system property
 * {@code keelfs.variants} selects some of them by a regular expression.
 */
final class VariantsTest {
    private static final Logger LOG = LoggerFactory.getLogger(VariantsTest.class);

    /** Any change of the product shuffles the runs, so this is far above what a variant needs. */
    private static final int SEEDS_MAX = Integer.getInteger("keelfs.variants.seeds", 150);

    static List<ProductVariant> variants() throws IOException {
        String wanted = System.getProperty("keelfs.variants", ".*");
        return ProductVariant.all(ROOT).stream()
                .filter(each -> each.name().matches(wanted))
                .toList();
    }

    @Test
    void eachPatchStillFitsTheProduct() throws IOException, ReflectiveOperationException {
        for (ProductVariant variant : variants()) {
            assertFalse(variant.apply().isEmpty(), variant::name);
            sceneOf(variant);
        }
    }

    @ParameterizedTest
    @MethodSource("variants")
    @Tag(Tags.VARIANTS)
    void isFound(ProductVariant variant) throws IOException, ReflectiveOperationException {
        Method scene = sceneOf(variant);
        try (var worker = new WorkerJvm(ROOT, variant)) {
            for (long seed = 1; seed <= SEEDS_MAX; seed++) {
                var settings = RunOrder.parse(variant.settings());
                var order =
                        new RunOrder(seed, settings, "", worker.logFile(variant.name()), false, "");
                RunReport report =
                        scene == null ? worker.run(order) : SceneRunner.play(worker, scene, seed);
                if (!report.passed()) {
                    LOG.info("{} is found by seed {}: {}", variant, seed, report.violation());
                    return;
                }
            }
        }
        fail("not found within " + SEEDS_MAX + " seeds");
    }

    /** Returns null if random faults are to find the variant. */
    private static Method sceneOf(ProductVariant variant)
            throws IOException, ReflectiveOperationException {
        if (variant.scene().isEmpty()) {
            return null;
        }
        String[] names = variant.scene().orElseThrow().split("#");
        return Class.forName(SceneRunner.class.getPackageName() + "." + names[0])
                .getDeclaredMethod(names[1], Simulation.class);
    }
}
