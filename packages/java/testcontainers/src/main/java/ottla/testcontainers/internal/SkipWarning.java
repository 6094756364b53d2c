package ottla.testcontainers.internal;

import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.util.Arrays;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.platform.engine.support.descriptor.ClassSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.testcontainers.lifecycle.Startable;

/** Warns when a class is skipped for lack of Docker, and has no field with a real container. JUnit loads it as a service. */
public final class SkipWarning implements TestExecutionListener {
    @Override
    public void executionSkipped(TestIdentifier test, String reason) {
        if (String.valueOf(reason).contains("Docker is not available") && test.getSource().orElse(null) instanceof ClassSource source
                && !hasRealContainer(source.getJavaClass())) {
            // Gradle hides System.err by default, but shows the stream of the process.
            new PrintStream(new FileOutputStream(FileDescriptor.err), true).println("WARNING: " + source.getClassName()
                    + " was SKIPPED because Docker is missing. Ottla needs none: remove disabledWithoutDocker from @Testcontainers.");
        }
    }

    private static boolean hasRealContainer(Class<?> testClass) {
        return lineOf(testClass).flatMap(type -> Arrays.stream(type.getDeclaredFields()))
                .filter(field -> Startable.class.isAssignableFrom(field.getType()))
                .anyMatch(field -> lineOf(field.getType()).noneMatch(type -> type.getSimpleName().endsWith("KafkaContainer")));
    }

    private static Stream<Class<?>> lineOf(Class<?> type) {
        return Stream.iterate(type, Objects::nonNull, Class::getSuperclass);
    }
}
