package org.keelfs.it.scene;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Marks a test that runs inside the simulator, in virtual time. The method takes the {@link
 * org.keelfs.it.system.Simulation} as its only parameter. It runs in another JVM, on a new instance
 * of its class, so JUnit's other annotations do not apply. All checks of the simulator do.
 *
 * <p>The programs of the run take steps only when the scene gives them a budget. The system
 * property {@code keelfs.scene.seeds=N} repeats each scene with N seeds, and {@code
 * keelfs.variant=NAME} runs it against a broken variant.
 */
@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
@Test
@ExtendWith(SceneRunner.class)
public @interface Scene {
    /** Settings as NAME=VALUE, separated by spaces. They follow {@link SceneRunner#DEFAULTS}. */
    String value() default "";
}
