package shim;

import java.io.PrintStream;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;

/** Prints a line of JSON for each run of a test method. A method runs once for each layout and each set of parameters. */
final class Results implements TestExecutionListener {
    private static final AtomicReference<String> FAILURE = new AtomicReference<>();
    private static volatile String skipped;

    private final PrintStream out;
    private final PrintStream log;
    private TestPlan plan;
    private long startMs;

    Results(PrintStream out, PrintStream log) {
        this.out = out;
        this.log = log;
    }

    /** Fails the current run, even if the test catches what the shim throws. */
    static void fail(String cause) {
        FAILURE.compareAndSet(null, cause);
    }

    /** Fails the current run. The result is an Error, so that the retry loops of tests end at once. */
    static Error needs(String what) {
        fail("needs " + what);
        return new Error("needs " + what);
    }

    /** Ends the current run, which then neither passes nor fails. */
    static Error doesNotApply(String cause) {
        skipped = cause;
        return new Error(cause);
    }

    @Override
    public void testPlanExecutionStarted(TestPlan started) {
        plan = started;
        FAILURE.set(null);
    }

    @Override
    public void executionStarted(TestIdentifier id) {
        startMs = System.currentTimeMillis();
        skipped = null;
        if (id.isTest()) {
            log.println("=== " + Instant.now() + " " + methodOf(id).orElse("") + " " + id.getDisplayName());
        }
    }

    @Override
    public void executionSkipped(TestIdentifier id, String reason) {
        print(id, "skipped", reason);
    }

    @Override
    public void executionFinished(TestIdentifier id, TestExecutionResult result) {
        result.getThrowable().ifPresent(error -> error.printStackTrace(log));
        String failure = FAILURE.getAndSet(null);
        if (id.isTest() && skipped != null) {
            print(id, "inapplicable", skipped);
        } else if (failure != null) {
            print(id, "failed", failure);
        } else if (result.getStatus() != TestExecutionResult.Status.SUCCESSFUL) {
            boolean isAborted = result.getStatus() == TestExecutionResult.Status.ABORTED;
            print(id, isAborted ? "skipped" : "failed", result.getThrowable().map(Results::causeOf).orElse(""));
        } else if (id.isTest()) {
            print(id, "passed", "");
        }
    }

    /** The outcome of a class counts for all its methods. */
    private void print(TestIdentifier id, String outcome, String cause) {
        long ms = System.currentTimeMillis() - startMs;
        Stream.concat(Stream.of(id), plan.getDescendants(id).stream()).flatMap(each -> methodOf(each).stream()).distinct()
            .map(method -> Map.of("method", method, "outcome", outcome, "cause", cause, "ms", ms))
            .forEach(line -> out.println(Main.JSON.valueToTree(line).toString()));
    }

    private static Optional<String> methodOf(TestIdentifier id) {
        return id.getSource().filter(MethodSource.class::isInstance).map(source -> ((MethodSource) source).getMethodName());
    }

    private static String causeOf(Throwable error) {
        String own = error.getClass().getSimpleName() + ": " + error.getMessage();
        return error.getCause() == null || own.contains(error.getCause().toString()) ? own : own + " <- " + causeOf(error.getCause());
    }
}
