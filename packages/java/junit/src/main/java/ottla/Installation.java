package ottla;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.File;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.UserPrincipal;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Unpacks Node and Ottla's program from the jar of a platform into the user's cache.
 *
 * <p>The jar's index (written by build/release/jars.ts) has a digest of all files, their sizes, and the command. A file gets its name only
 * when it is whole, and every start compares the sizes. So an unpacking that was cut short, or a cache that was half cleaned, is completed.
 *
 * @param jars      finds the jar of the platform
 * @param platform  as Node names it, such as {@code linux-x64}
 * @param cache     the folder that holds a folder for each digest
 */
record Installation(ClassLoader jars, String platform, Path cache) {
    static Installation ofThisMachine() {
        String platform = platform(System.getProperty("os.name"), System.getProperty("os.arch"));
        return new Installation(Installation.class.getClassLoader(), platform, userCache(platform).resolve("ottla"));
    }

    static String platform(String osName, String osArch) {
        if (osName.startsWith("Windows")) {
            // Windows on Arm runs programs for x64.
            return "win32-x64";
        }
        String os = osName.startsWith("Mac") ? "darwin" : osName.toLowerCase(Locale.ROOT);
        return os + "-" + Map.of("amd64", "x64", "x86_64", "x64", "aarch64", "arm64").getOrDefault(osArch, osArch);
    }

    /** Unpacks what is missing, and returns the command that runs {@code ottla}. */
    List<String> command() {
        try {
            String version = text("ottla/version.txt").strip();
            String root = "ottla/runtime/" + version + "/" + platform + "/";
            if (jars.getResource(root + "index.json") == null) {
                throw new IllegalStateException("Ottla needs its runtime for this platform. Add the test dependency ottla:ottla-runtime-"
                        + platform + ":" + version + ".");
            }
            Map<?, ?> index = (Map<?, ?>) Json.read(text(root + "index.json"));
            Path folder = cache.resolve(version + "-" + platform + "-" + index.get("digest")).toAbsolutePath();
            unpack(root, (Map<?, ?>) index.get("sizes"), folder);
            return ((List<?>) index.get("command")).stream().map(file -> folder.resolve((String) file).toString()).toList();
        } catch (IOException e) {
            throw new UncheckedIOException("Ottla cannot be unpacked into " + cache + ": " + e
                    + ". Set XDG_CACHE_HOME to a folder that this user may write to.", e);
        }
    }

    private void unpack(String root, Map<?, ?> sizes, Path folder) throws IOException {
        if (sizes.keySet().stream().allMatch(name -> hasSize(folder.resolve((String) name), sizes.get(name)))) {
            return;
        }
        Files.createDirectories(folder);
        // A JVM may hold a file's lock only once. An interned string is one monitor for all of its class loaders.
        synchronized (folder.toString().intern()) {
            try (FileChannel lock = FileChannel.open(folder.resolve("lock"), CREATE, WRITE)) {
                lock.lock();
                for (Map.Entry<?, ?> size : sizes.entrySet()) {
                    Path file = folder.resolve((String) size.getKey());
                    if (!hasSize(file, size.getValue())) {
                        copy(root + size.getKey(), folder.resolve("partial"), file);
                    }
                }
            }
        }
    }

    private void copy(String resource, Path partial, Path file) throws IOException {
        try (InputStream in = jars.getResourceAsStream(resource); FileOutputStream out = new FileOutputStream(partial.toFile())) {
            in.transferTo(out);
            out.getFD().sync();
        }
        partial.toFile().setExecutable(true, false);
        Files.createDirectories(file.getParent());
        Files.move(partial, file, ATOMIC_MOVE);
    }

    private String text(String resource) throws IOException {
        try (InputStream in = jars.getResourceAsStream(resource)) {
            return new String(in.readAllBytes(), UTF_8);
        }
    }

    private static boolean hasSize(Path file, Object size) {
        return Files.isRegularFile(file) && file.toFile().length() == ((Number) size).longValue();
    }

    private static Path userCache(String platform) {
        String chosen = System.getenv("XDG_CACHE_HOME");
        if (chosen != null && !chosen.isBlank()) {
            return Path.of(chosen);
        }
        String usual = platform.startsWith("win32") ? "AppData/Local" : platform.startsWith("darwin") ? "Library/Caches" : ".cache";
        // A user without an entry in /etc/passwd has the user.home "?", and in a container often the HOME "/".
        for (String home : new String[] {System.getProperty("user.home"), System.getenv("HOME")}) {
            if (home != null && new File(home).isAbsolute() && (new File(home, usual).isDirectory() || new File(home, usual).mkdirs())) {
                return Path.of(home, usual);
            }
        }
        return privateTemporaryFolder();
    }

    /** Programs run from this folder, so no other user may have made it, or be able to write to it. */
    private static Path privateTemporaryFolder() {
        try {
            Path fresh = Files.createTempDirectory("ottla-");
            UserPrincipal user = Files.getOwner(fresh);
            Path lasting = fresh.resolveSibling("ottla-cache-" + user.getName().replaceAll("\\W", "-"));
            boolean isNew = !Files.exists(lasting, NOFOLLOW_LINKS) && fresh.toFile().renameTo(lasting.toFile());
            if (!isNew && !Files.getOwner(lasting, NOFOLLOW_LINKS).equals(user)) {
                return fresh;
            }
            Files.deleteIfExists(fresh);
            return lasting;
        } catch (IOException e) {
            throw new UncheckedIOException("Ottla finds no folder for its cache. Set XDG_CACHE_HOME to a writable one.", e);
        }
    }
}
