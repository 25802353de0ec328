package org.keelfs.it.chaos;

import java.util.List;

/** All mounts use one database. Each transaction moves money, and the sum stays the same. */
final class SqliteWorkload implements ChaosWorkload {
    @Override
    public String name() {
        return "sqlite";
    }

    @Override
    public void prepare(ChaosWorker worker) {
        String tables =
                """
                create table transfer(mount, round, bytes);
                create table account(id integer primary key, money);
                with recursive n(i) as (select 0 union all select i + 1 from n where i < 9)
                insert into account select i, 100 from n;\
                """;
        query(worker, tables, "");
    }

    @Override
    public void round(ChaosWorker worker, int round) {
        int from = worker.random().nextInt(9);
        String transfer =
                """
                begin immediate;
                update account set money = money - 1 where id = %d;
                update account set money = money + 1 where id = %d;
                insert into transfer values(%d, %d, randomblob(3000));
                commit;
                select sum(money) from account; pragma integrity_check;\
                """
                        .formatted(from, from + 1, worker.mount(), round);
        query(worker, transfer, "1000\nok\n");
    }

    @Override
    public void check(ChaosWorker fresh, List<Integer> rounds) {
        int transfers = rounds.stream().mapToInt(Integer::intValue).sum();
        query(
                fresh,
                "select count(*) from transfer; pragma integrity_check;",
                transfers + "\nok\n");
    }

    private static void query(ChaosWorker worker, String sql, String expected) {
        String timeout = ".timeout " + ChaosWorkers.CALL_TIMEOUT.toMillis();
        worker.expect(expected, "sqlite3", "-bail", "-cmd", timeout, worker.path("database"), sql);
    }
}
