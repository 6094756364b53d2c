package ottla;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class InstallationTest {
    @TempDir
    Path cache;

    @Test
    void severalJvmsUnpackIntoOneCacheAtOnce() throws Exception {
        List<Process> jvms = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            ProcessBuilder jvm = Jvm.running(StartAndClose.class);
            jvm.environment().put("XDG_CACHE_HOME", cache.toString());
            jvms.add(jvm.start());
        }
        for (Process jvm : jvms) {
            assertEquals("[1]", new String(jvm.getInputStream().readAllBytes()).strip());
        }
        assertEquals(1, cache.resolve("ottla").toFile().list().length);
    }

    @Test
    void completesAnUnpackingThatWasCutShortAndLeavesWholeFilesAlone() throws IOException {
        List<String> command = installation(Installation.ofThisMachine().platform()).command();
        Path node = Path.of(command.getFirst());
        Path program = Path.of(command.get(1));
        Path licence = node.resolveSibling("LICENSE");
        Object unpackedAt = Files.getLastModifiedTime(node);
        List<String> whole = List.of(Files.readString(program), Files.readString(licence));
        Files.delete(program);
        Files.writeString(licence, "Apa");
        Files.write(node.resolveSibling("partial"), new byte[1_000_000]);

        assertEquals(command, installation(Installation.ofThisMachine().platform()).command());

        assertEquals(whole, List.of(Files.readString(program), Files.readString(licence)));
        assertEquals(unpackedAt, Files.getLastModifiedTime(node));
        assertFalse(Files.exists(node.resolveSibling("partial")));
    }

    @Test
    void namesTheDependencyOfAPlatformWhoseJarIsMissing() {
        String message = assertThrows(IllegalStateException.class, () -> installation("aix-ppc64").command()).getMessage();
        assertTrue(message.matches(".*Add the test dependency ottla:ottla-runtime-aix-ppc64:\\d+\\.\\d+.*"), message);
    }

    @Test
    void saysWhatToDoIfTheCacheCannotBeWritten() throws IOException {
        Installation blocked = new Installation(getClass().getClassLoader(), Installation.ofThisMachine().platform(),
                Files.createFile(cache.resolve("a file")));
        assertTrue(assertThrows(UncheckedIOException.class, blocked::command).getMessage().contains("Set XDG_CACHE_HOME"));
    }

    @ParameterizedTest
    @CsvSource({"home,home", "file,tmp"})
    void aUserWithoutAPasswdEntryGetsACacheOutsideTheProject(String home, String expected) throws Exception {
        Files.createFile(cache.resolve("file"));
        Path temporary = Files.createDirectory(cache.resolve("tmp"));
        ProcessBuilder jvm = Jvm.running(PrintCache.class, "-Duser.home=?", "-Djava.io.tmpdir=" + temporary);
        jvm.environment().remove("XDG_CACHE_HOME");
        jvm.environment().put("HOME", cache.resolve(home).toString());
        String first = jvm.start().inputReader().readLine();
        assertTrue(Path.of(first).startsWith(cache.resolve(expected)), first);
        assertEquals(first, jvm.start().inputReader().readLine());
    }

    @ParameterizedTest
    @CsvSource({"Linux,amd64,linux-x64", "Linux,aarch64,linux-arm64", "Mac OS X,x86_64,darwin-x64", "Mac OS X,aarch64,darwin-arm64",
        "Windows 11,amd64,win32-x64", "Windows Server 2025,aarch64,win32-x64"})
    void namesPlatformsAsTheJarsDo(String os, String arch, String platform) {
        assertEquals(platform, Installation.platform(os, arch));
    }

    private Installation installation(String platform) {
        return new Installation(getClass().getClassLoader(), platform, cache.resolve("with space"));
    }

    static final class PrintCache {
        public static void main(String[] arguments) {
            System.out.println(Installation.ofThisMachine().cache());
        }
    }

    static final class StartAndClose {
        public static void main(String[] arguments) {
            try (Cluster cluster = Cluster.start(ClusterOptions.nodes(1))) {
                System.out.println(cluster.nodes());
            }
        }
    }
}
