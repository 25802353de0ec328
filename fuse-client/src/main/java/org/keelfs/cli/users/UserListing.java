package org.keelfs.cli.users;

import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Function;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.report.UsersReport;
import picocli.CommandLine.Mixin;

/**
 * Base class of commands that list users, groups, roles or hosts, as a table or as JSON.
 *
 * @param <T> the type of one row
 */
abstract class UserListing<T> implements Callable<Integer> {
    @Mixin AdminOptions admin = new AdminOptions();

    @Mixin final JsonOption json = new JsonOption();

    private final Function<UsersReport, List<T>> lines;
    private final Function<T, List<Object>> cells;
    private final Table table;

    UserListing(
            Function<UsersReport, List<T>> lines,
            Function<T, List<Object>> cells,
            String... titles) {
        this.lines = lines;
        this.cells = cells;
        this.table = new Table().left(titles);
    }

    @Override
    public Integer call() throws Exception {
        List<T> all;
        try (var server = admin.connect()) {
            all = lines.apply(server.users());
        }
        if (json.isSet()) {
            JsonOutput.print(all);
        } else {
            all.forEach(
                    line ->
                            table.add(
                                    cells.apply(line).stream()
                                            .map(cell -> cell.equals("") ? "-" : cell)
                                            .toArray()));
            table.print();
        }
        return ExitCode.OK;
    }
}
