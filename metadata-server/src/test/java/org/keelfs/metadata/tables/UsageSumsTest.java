package org.keelfs.metadata.tables;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.metadata.namespace.QuotaSearch;
import org.keelfs.metadata.namespace.RootDirectory;
import org.keelfs.metadata.namespace.UsageRecount;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.Origin;
import org.keelfs.namespace.PinCommand;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.RowRepair;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.QuotaRow;
import org.keelfs.schema.QuotaUse;
import org.keelfs.schema.Tables;
import org.keelfs.schema.Usage;
import org.keelfs.schema.VolumeRow;

/** The usage sums against a count from the definition. */
final class UsageSumsTest {
    private static final SessionId SESSION = new SessionId(1);
    private static final Origin ORIGIN = new Origin(SESSION, 1, Caller.ROOT, 1);

    private final MemoryKeys keys = new MemoryKeys();
    private final Tables tables = new StoredTables(keys);

    @BeforeEach
    void makeVolume() {
        record(
                t -> {
                    t.putVolume(
                            new VolumeRow(
                                    1,
                                    "v",
                                    1 << 20,
                                    1,
                                    new byte[0],
                                    RootDirectory.create(t, 1, 0, 0, 0777, 1).id()));
                });
    }

    /** Applies one record, and returns the number of rows that it has changed. */
    private int record(Consumer<Tables> command) {
        var changes = new Overlay(keys);
        var _ =
                StoredTables.applyRecord(
                        changes,
                        t -> {
                            command.accept(t);
                            return true;
                        });
        changes.forEach(keys::change);
        return changes.changedKeys(Family.CLUSTER).size();
    }

    private List<InodeRow> inodes() {
        return tables.inodesAfter(new InodeId(0), Integer.MAX_VALUE);
    }

    private List<UsageRecount.Mismatch> recount() {
        List<UsageRecount.Mismatch> found = new ArrayList<>();
        new UsageRecount(tables, _ -> {}, found::add).run();
        return found;
    }

    /** Adds each inode to its owners and to each directory above its first name. */
    private void assertSumsAreRight() {
        Map<QuotaAccount, Usage> wanted = new HashMap<>();
        for (InodeRow row : inodes()) {
            Attributes inode = row.attributes();
            var own = new Usage(inode.isRegular() ? (inode.size() + 4095) / 4096 : 0, 1);
            QuotaAccount.ownersOf(row).forEach(owner -> wanted.merge(owner, own, Usage::plus));
            for (var link = tables.links(row.id(), 1);
                    !link.isEmpty() && link.getFirst().position() != 0;
                    link = tables.links(link.getFirst().directory(), 1)) {
                wanted.merge(
                        QuotaAccount.ofDirectory(1, link.getFirst().directory()), own, Usage::plus);
            }
        }
        Map<QuotaAccount, Usage> stored = new HashMap<>();
        tables.usage().forEachSum(stored::put);
        assertEquals(wanted, stored);
        assertEquals(List.of(), recount());
    }

    private static CreateCommand mkdir(InodeId parent, Name name) {
        return CreateCommand.of(parent, name, FileType.DIRECTORY.modeBits() | 0777);
    }

    private static NamespaceCommand<?> randomCommand(Tables t, Random random) {
        List<InodeRow> all = t.inodesAfter(new InodeId(0), Integer.MAX_VALUE);
        List<InodeRow> directories = all.stream().filter(InodeRow::isDirectory).toList();
        InodeId any = all.get(random.nextInt(all.size())).id();
        InodeId one = directories.get(random.nextInt(directories.size())).id();
        InodeId other = directories.get(random.nextInt(directories.size())).id();
        Name name = Name.of("n" + random.nextInt(3));
        int file = FileType.REGULAR.modeBits();
        return switch (random.nextInt(14)) {
            case 0 -> mkdir(one, name);
            case 1 -> CreateCommand.of(one, name, file);
            case 2 ->
                    new CreateCommand(
                            one, Name.of(""), file, 0, 0, InodeRow.NO_TARGET, true, true, 0);
            case 3 -> new LinkCommand(any, one, name);
            case 4, 5, 6 -> new UnlinkCommand(one, name, random.nextBoolean());
            case 7, 8, 9 ->
                    new RenameCommand(
                            one,
                            name,
                            other,
                            Name.of("n" + random.nextInt(3)),
                            List.of(0, 0, RenameCommand.EXCHANGE, RenameCommand.WHITEOUT)
                                    .get(random.nextInt(4)));
            case 10 -> new WriteBackCommand(any, random.nextInt(100_000), 1, 0, 0, false, 0);
            case 11 -> SetAttributesCommand.truncate(any, random.nextInt(20_000));
            case 12 ->
                    new SetAttributesCommand(
                            any,
                            null,
                            random.nextInt(3),
                            -random.nextInt(3),
                            null,
                            null,
                            null,
                            null,
                            false,
                            false,
                            false,
                            false,
                            0);
            default -> new PinCommand(any, random.nextInt(3) == 0);
        };
    }

    private void randomRecord(Random random) {
        record(
                t -> {
                    for (int left = 1 + random.nextInt(12); left > 0; left--) {
                        var _ = randomCommand(t, random).run(t, ORIGIN);
                    }
                });
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4, 5, 6})
    void sumsEqualACountAfterEachRecordOfRandomCommands(int seed) {
        var random = new Random(seed);
        for (int i = 0; i < 150; i++) {
            randomRecord(random);
            assertSumsAreRight();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4, 5, 6})
    void aRepairIsRightAlthoughCommandsComeBetweenTheRecountAndItsSteps(int seed) {
        var random = new Random(seed);
        for (int i = 0; i < 40; i++) {
            randomRecord(random);
        }
        List<QuotaAccount> accounts = new ArrayList<>(List.of(QuotaAccount.ofUser(1, 77)));
        tables.usage().forEachSum((account, _) -> accounts.add(account));
        accounts.forEach(
                account ->
                        new StoredUsage(keys)
                                .add(
                                        Keys.USAGE,
                                        account,
                                        new Usage(random.nextInt(9) - 4, random.nextInt(2))));

        List<UsageRecount.Mismatch> found = recount();
        assertFalse(found.isEmpty());
        for (UsageRecount.Mismatch wrong : found) {
            randomRecord(random);
            record(
                    t ->
                            new RowRepair.Sum(
                                            wrong.account(), wrong.counted().minus(wrong.stored()))
                                    .apply(t));
        }
        assertSumsAreRight();
    }

    @Test
    void aRecordInAVeryDeepTreeDoesBoundedWorkAndLaterStepsFinishIt() {
        int depth = 5_000;
        InodeId[] last = {InodeId.ROOT};
        record(
                t -> {
                    for (int i = 0; i < depth; i++) {
                        last[0] =
                                mkdir(last[0], Name.of("d")).run(t, ORIGIN).inodeOrThrow().inode();
                    }
                });
        assertTrue(record(t -> mkdir(last[0], Name.of("e")).run(t, ORIGIN)) < depth / 2);
        assertTrue(tables.usage().hasCarries());
        // A directory moves while the directories above it still lack a part of its sum.
        record(
                t ->
                        new RenameCommand(
                                        new InodeId(100),
                                        Name.of("d"),
                                        InodeId.ROOT,
                                        Name.of("moved"),
                                        0)
                                .run(t, ORIGIN)
                                .orThrow());
        assertEquals(List.of(), recount());

        while (tables.usage().hasCarries()) {
            record(t -> t.usage().passCarries());
        }
        assertEquals(
                new Usage(0, depth + 1),
                tables.usage().sum(QuotaAccount.ofDirectory(1, InodeId.ROOT)));
        assertEquals(List.of(), recount());

        tables.usage()
                .putQuota(
                        new QuotaRow(
                                QuotaAccount.ofDirectory(1, new InodeId(101)),
                                new Usage(9, 9_999),
                                Usage.ZERO));
        List<QuotaUse> deep = new QuotaSearch(tables, 1, QuotaSearch.DEPTH_MAX).above(last[0]);
        assertEquals(List.of(Usage.ZERO), deep.stream().map(use -> use.quota().limit()).toList());
    }

    @Test
    void aSearchPassesEachDirectoryOnce() {
        List<InodeId> chain = new ArrayList<>(List.of(InodeId.ROOT));
        record(
                t -> {
                    for (int i = 0; i < 300; i++) {
                        chain.add(
                                mkdir(chain.getLast(), Name.of("d"))
                                        .run(t, ORIGIN)
                                        .inodeOrThrow()
                                        .inode());
                    }
                });
        tables.usage()
                .putQuota(
                        new QuotaRow(
                                QuotaAccount.ofDirectory(1, chain.get(100)),
                                Usage.UNLIMITED,
                                Usage.ZERO));
        int[] reads = {0};
        var counting =
                (Tables)
                        Proxy.newProxyInstance(
                                Tables.class.getClassLoader(),
                                new Class<?>[] {Tables.class},
                                (_, method, arguments) -> {
                                    reads[0] += method.getName().equals("links") ? 1 : 0;
                                    return method.invoke(tables, arguments);
                                });
        var search = new QuotaSearch(counting, 1, QuotaSearch.DEPTH_MAX);
        for (int i = 300; i >= 0; i--) {
            assertEquals(i >= 100 ? 1 : 0, search.above(chain.get(i)).size());
        }
        assertEquals(chain.size(), reads[0]);
    }

    @Test
    void onlyWhatMovesIntoADirectoryLiftsItsBound() {
        InodeId[] made = new InodeId[3];
        Name f = Name.of("f");
        record(
                t -> {
                    made[0] =
                            mkdir(InodeId.ROOT, Name.of("quota"))
                                    .run(t, ORIGIN)
                                    .inodeOrThrow()
                                    .inode();
                    made[1] = mkdir(made[0], Name.of("sub")).run(t, ORIGIN).inodeOrThrow().inode();
                    made[2] =
                            CreateCommand.of(InodeId.ROOT, f, FileType.REGULAR.modeBits())
                                    .run(t, ORIGIN)
                                    .inodeOrThrow()
                                    .inode();
                    var _ = new LinkCommand(made[2], made[1], f).run(t, ORIGIN).orThrow();
                    var _ =
                            SetAttributesCommand.truncate(made[2], 100 * 4096)
                                    .run(t, ORIGIN)
                                    .orThrow();
                });
        var account = QuotaAccount.ofDirectory(1, made[0]);
        tables.usage().putQuota(new QuotaRow(account, new Usage(10, 10), Usage.ZERO));
        var lifted = new QuotaRow(account, new Usage(10, 10), new Usage(100, 10));

        record(t -> new UnlinkCommand(InodeId.ROOT, f, false).run(t, ORIGIN).orThrow());
        assertEquals(lifted, tables.usage().quota(account));

        record(t -> SetAttributesCommand.truncate(made[2], 900 * 4096).run(t, ORIGIN).orThrow());
        record(t -> new RenameCommand(made[1], f, made[0], f, 0).run(t, ORIGIN).orThrow());
        assertEquals(lifted, tables.usage().quota(account));
    }
}
