package org.keelfs.it.arch;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaFieldAccess.AccessType;
import com.tngtech.archunit.core.domain.JavaMethod;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.keelfs.config.Setting;

/**
 * Nothing in the product is without a user: a promise may depend on a method that was written,
 * tested and then never called. Public methods need a caller in main code, be it a tool of {@code
 * it}; one in a test of the same package is enough for the others.
 */
final class DeadCodeTest {
    private static final Path ROOT = Path.of(System.getProperty("keelfs.root")).toAbsolutePath();

    private static final JavaClasses CLASSES =
            new ClassFileImporter()
                    .withImportOption(location -> !location.contains("/test-classes/"))
                    .importPackages("org.keelfs");

    /** What tests in other packages set or look at. A ratchet: no new ones. */
    private static final Set<String> FOR_OTHER_TESTS =
            Set.of(
                    "CapabilitySigner.sign",
                    "ChunkIndex.invariants",
                    "CommandQueue.invariants",
                    "LeaseHolder.invariants",
                    "LockTable.waitCount",
                    "RpcClient.isConnected");

    /** The sources of all tests of a package. */
    private final Map<String, String> tests = new HashMap<>();

    @Test
    void everyMethodHasACaller() {
        complain(
                product()
                        .flatMap(type -> type.getMethods().stream())
                        .filter(method -> !isCalled(method) && !overrides(method))
                        .filter(method -> !isCalledByTheJvm(method) && !isRecordAccessor(method))
                        .filter(method -> !FOR_OTHER_TESTS.contains(shortName(method)))
                        .filter(method -> isPublic(method) || !isCalledByATest(method)));
    }

    @Test
    void everySettingIsRead() {
        complain(
                product()
                        .filter(DeadCodeTest::hasSettings)
                        .flatMap(type -> type.getMethods().stream())
                        .filter(DeadCodeTest::isRecordAccessor)
                        .filter(method -> !isCalled(method) && !isReadByItsRecord(method)));
    }

    private static void complain(Stream<JavaMethod> unused) {
        assertEquals(
                "", unused.map(JavaMethod::getFullName).sorted().collect(Collectors.joining("\n")));
    }

    private static Stream<JavaClass> product() {
        return CLASSES.stream()
                .filter(
                        type ->
                                !type.getSource()
                                        .orElseThrow()
                                        .getUri()
                                        .toString()
                                        .contains("/it/target/"))
                .filter(type -> !type.getPackageName().endsWith(".proto"))
                .filter(type -> !type.isAnnotation());
    }

    private static String shortName(JavaMethod method) {
        return method.getOwner().getSimpleName() + "." + method.getName();
    }

    private static boolean isCalled(JavaMethod method) {
        return method.getAccessesToSelf().stream()
                .anyMatch(access -> !access.getOrigin().equals(method));
    }

    /** Its callers may know only the method of the supertype. */
    private static boolean overrides(JavaMethod method) {
        JavaClass owner = method.getOwner();
        return Stream.concat(
                        owner.getAllRawSuperclasses().stream(),
                        owner.getAllRawInterfaces().stream())
                .flatMap(type -> type.getMethods().stream())
                .filter(other -> other.getName().equals(method.getName()))
                .anyMatch(other -> parameterCount(other) == parameterCount(method));
    }

    private static int parameterCount(JavaMethod method) {
        return method.getRawParameterTypes().size();
    }

    private static boolean isCalledByTheJvm(JavaMethod method) {
        return method.getName().equals("main")
                || method.getModifiers().contains(JavaModifier.SYNTHETIC)
                || (method.getOwner().isEnum()
                        && Set.of("values", "valueOf").contains(method.getName()));
    }

    private static boolean isRecordAccessor(JavaMethod method) {
        return method.getOwner().isRecord()
                && parameterCount(method) == 0
                && method.getOwner().tryGetField(method.getName()).isPresent();
    }

    private static boolean isReadByItsRecord(JavaMethod accessor) {
        return accessor.getOwner().getField(accessor.getName()).getAccessesToSelf().stream()
                .filter(access -> access.getAccessType() == AccessType.GET)
                .anyMatch(access -> !access.getOrigin().equals(accessor));
    }

    private static boolean hasSettings(JavaClass type) {
        return type.isRecord()
                && Stream.of(type.reflect().getRecordComponents())
                        .anyMatch(component -> component.isAnnotationPresent(Setting.class));
    }

    private static boolean isPublic(JavaMethod method) {
        return method.getModifiers().contains(JavaModifier.PUBLIC);
    }

    /** The classes of other modules' tests are not on this class path, their sources are here. */
    private boolean isCalledByATest(JavaMethod method) {
        String sources =
                tests.computeIfAbsent(method.getOwner().getPackageName(), DeadCodeTest::testsOf);
        return Pattern.compile("(\\.|::)" + method.getName() + "\\b").matcher(sources).find();
    }

    private static String testsOf(String packageName) {
        var sources = new StringBuilder();
        try (var modules = Files.list(ROOT)) {
            for (Path module : modules.toList()) {
                Path tests = module.resolve("src/test/java").resolve(packageName.replace('.', '/'));
                if (Files.isDirectory(tests)) {
                    try (var files = Files.list(tests)) {
                        for (Path file : files.filter(Files::isRegularFile).toList()) {
                            sources.append(Files.readString(file));
                        }
                    }
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return sources.toString();
    }
}
