package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Method;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;
import org.keelfs.it.system.RunOrder;
import org.keelfs.it.system.RunReport;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.WorkerJvm;
import org.keelfs.it.system.weave.ProductVariant;

/** Sends each {@link Scene} to a simulator's JVM, which all scenes of a test run share. */
public final class SceneRunner implements InvocationInterceptor, ParameterResolver {
    public static final Path ROOT = Path.of(System.getProperty("keelfs.root")).toAbsolutePath();

    /** A quiet cluster with the product's default settings. The seed chooses only the timing. */
    static final String DEFAULTS =
            "level=1 narrow=0 servers=1 nodes=3 mounts=2 limited=0 one-writer=0 faults=NONE tasks=NONE"
                    + " kills=0 resets=0 hurry=0 quota-mib=0 remove-all=0 mostly-applications=0"
                    + " sync-namespace=0 sync-close=0 relay=0 dirty-ms=3000 buffer-mib=64 drift-percent=0"
                    + " programs=1 think-us=500000 exact-files=1 exact-names=1 preemption-us=100"
                    + " slow-threads=0"
                    + " calls=APPEND,FSYNC,STAT,RENAME,UNLINK,SAVE,LOCK";

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType().equals(Simulation.class);
    }

    /** The method is not called in this JVM. */
    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return null;
    }

    @Override
    public void interceptTestMethod(
            Invocation<Void> invocation,
            ReflectiveInvocationContext<Method> call,
            ExtensionContext context)
            throws IOException {
        invocation.skip();
        WorkerJvm worker =
                context.getRoot()
                        .getStore(ExtensionContext.Namespace.GLOBAL)
                        .computeIfAbsent(WorkerJvm.class, _ -> newWorker(), WorkerJvm.class);
        for (long seed = 1; seed <= Long.getLong("keelfs.scene.seeds", 1); seed++) {
            RunReport report = play(worker, call.getExecutable(), seed);
            assertTrue(report.passed(), report::toString);
        }
    }

    private static WorkerJvm newWorker() {
        String variant = System.getProperty("keelfs.variant");
        try {
            return new WorkerJvm(ROOT, variant == null ? null : new ProductVariant(ROOT, variant));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Runs a method that is marked as a scene. Its events are in target/simulator/logs. */
    public static RunReport play(WorkerJvm worker, Method scene, long seed) throws IOException {
        String settings = DEFAULTS + " " + scene.getAnnotation(Scene.class).value();
        return worker.run(
                new RunOrder(
                        seed,
                        RunOrder.parse(List.of(settings.split(" "))),
                        scene.getDeclaringClass().getName() + "#" + scene.getName(),
                        worker.logFile(scene.getName()),
                        true,
                        System.getProperty("keelfs.scene.debug", "")));
    }
}
