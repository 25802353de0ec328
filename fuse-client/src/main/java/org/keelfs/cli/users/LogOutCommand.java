package org.keelfs.cli.users;

import java.io.IOException;
import java.util.concurrent.Callable;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.output.ExitCode;
import picocli.CommandLine.Command;

/** The command {@code keelfs logout}. */
@Command(
        name = "logout",
        footer = "%nExample: keelfs logout",
        description =
                "Deletes your certificate and your keys from this device. Existing mounts"
                        + " keep working until you unmount them.")
public final class LogOutCommand implements Callable<Integer> {
    @Override
    public Integer call() throws IOException {
        LoginFiles files = LoginFiles.ofThisUser();
        boolean was = files.isLoggedIn();
        files.logOut();
        System.err.println(was ? "logged out" : "nobody was logged in");
        return ExitCode.OK;
    }
}
