package org.keelfs.it.permissions;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;

/** A copy of the program for other users, to whom the checkout may be closed. */
final class ProgramCopy {
    private static final Duration SHELL = Duration.ofSeconds(120);

    /** A JVM takes a start-up cache also for jars that have moved, if they keep their times. */
    private static final String INSTALL =
            """
            cp -r "$1/scripts" .; mkdir -p target/{aot,dist/lib,classes}; lib=target/dist/lib
            if [[ $KEELFS_CLASSPATH == */$lib/[*] ]]; then
              cp -p "$1/$lib"/*.jar $lib
              for cache in "$1"/target/aot/{cli,files,mount}.aot; do
                if [ -e "$cache" ]; then cp -p "$cache" target/aot; fi
              done
            else
              set -f; IFS=:
              for entry in $KEELFS_CLASSPATH; do
                case $entry in
                  */[*]) find "${entry%/[*]}" -name '*.jar' ! -name 'rocksdb*' -exec cp -t $lib {} + ;;
                  *rocksdb*|*selenium*|*jazzer*|*ratis*) ;;
                  *.jar) cp "$entry" $lib ;;
                  *) if [ -d "$entry" ]; then cp -r "$entry/." target/classes; fi ;;
                esac
              done
              printf %s "$2/target/classes:"
            fi
            chmod -R a+rX scripts target; printf %s "$2/$lib/*"
            """;

    private ProgramCopy() {}

    /** Fills {@code scripts} and {@code target} of a directory. Returns the copy's class path. */
    static String install(Cluster cluster, Path home) {
        String root = System.getProperty("keelfs.root", ".");
        var command = List.of("bash", "-euc", INSTALL, "-", root, home.toString());
        return Shell.run(home, cluster.environment(), command, SHELL).orThrow();
    }
}
