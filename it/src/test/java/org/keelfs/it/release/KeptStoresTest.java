package org.keelfs.it.release;

import static java.util.Objects.requireNonNull;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.backup.BackupFile;
import org.keelfs.base.KnownRelease;
import org.keelfs.base.Release;
import org.keelfs.buffer.BufferPool;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.config.ConfigFile;
import org.keelfs.crypto.BackupKey;
import org.keelfs.crypto.Keyring;
import org.keelfs.crypto.MasterKey;
import org.keelfs.crypto.SectorCipher;
import org.keelfs.it.cluster.Shell;
import org.keelfs.metadata.MetadataConfig;
import org.keelfs.metadata.raft.MemberFile;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.VolumeRole;
import org.keelfs.node.StorageNodeConfig;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.node.store.DiskFiles;
import org.keelfs.node.store.HolePuncher;
import org.keelfs.node.store.LogPosition;
import org.keelfs.node.store.RunWords;
import org.keelfs.node.store.SectorStore;
import org.keelfs.node.store.StoreOptions;
import org.keelfs.node.store.StoredSectors;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.Usage;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;

/**
 * Opens the stores of each release in this process. {@code scripts/kept-stores} has made them, and
 * names their content. {@link ReleaseScriptsTest} starts a whole cluster on them.
 */
@DisabledIfSystemProperty(named = "keelfs.without.xz-utils", matches = "true")
@ParameterizedClass
@MethodSource("archives")
final class KeptStoresTest {
    private static final int ALL = 1_000;
    private static final long MEMORY_BYTES = 8 << 20;

    @Parameter Path archive;
    @TempDir Path kept;

    /** The archives with three metadata servers. */
    static List<Path> archives() {
        return archives(".tar.xz");
    }

    /** One archive for each release that has been made, whether or not the file exists. */
    static List<Path> archives(String ending) {
        Path directory =
                Path.of(System.getProperty("keelfs.root", "."), "it/src/test/resources/stores")
                        .toAbsolutePath();
        return KnownRelease.ALL.stream()
                .map(KnownRelease::version)
                .filter(version -> !Release.isOlder(Release.VERSION, version))
                .map(version -> directory.resolve(version + ending))
                .toList();
    }

    @BeforeEach
    void unpack() {
        Shell.run(kept, Map.of(), List.of("tar", "-xJf", archive.toString()), Duration.ofMinutes(1))
                .orThrow();
    }

    @ParameterizedTest
    @ValueSource(strings = {"metadata1", "metadata2", "metadata3"})
    void aMetadataServerHasAllRows(String server) throws IOException {
        Path data = kept.resolve("data").resolve(server);
        assertEquals(MemberFile.Stage.MEMBER, requireNonNull(MemberFile.read(data)).stage());
        assertRows(data.resolve("store"));
    }

    @Test
    void theBackupHasAllRows(@TempDir Path unpacked) throws IOException {
        BackupKey key =
                isOfFirstRelease()
                        ? null
                        : new BackupKey(
                                bytes(Files.readString(kept.resolve("secret/backup.key")).strip()));
        BackupFile.verify(kept.resolve("backup.zip"));
        BackupFile.unpack(kept.resolve("backup.zip"), key, unpacked);
        assertRows(unpacked.resolve(BackupFile.STORE));
    }

    /** Its backups have neither a key nor a hold. */
    private boolean isOfFirstRelease() {
        return archive.endsWith("0.1.0.tar.xz");
    }

    private void assertRows(Path directory) {
        assertTrue(RocksStore.exists(directory));
        try (var store = RocksStore.open(directory, StoreBudget.SMALL)) {
            var tables = new StoredTables(store.keys());
            assertFiles(tables);
            assertFeatures(tables);
            assertPeople(tables);
            // A backup holds its chunks with a hidden snapshot.
            assertEquals(
                    isOfFirstRelease() ? 0 : 1,
                    tables.snapshots().of(volume(tables, "main").id()).stream()
                            .filter(SnapshotRow::isHeld)
                            .count());
        }
    }

    private static void assertFiles(Tables tables) {
        Attributes copy = inode(tables, "tree/copy").attributes();
        assertEquals(
                List.of(1234, 5678, 04750), List.of(copy.uid(), copy.gid(), copy.mode() & 07777));
        InodeId numbers = inode(tables, "tree/a/numbers").attributes().inode();
        assertEquals(numbers, inode(tables, "tree/a/b/hard-link").attributes().inode());
        assertEquals(2, tables.links(numbers, ALL).size());
        assertArrayEquals(bytes("blue"), tables.xattr(numbers, Name.of("user.colour")));
        assertArrayEquals(bytes("../numbers"), inode(tables, "tree/a/b/symbolic-link").target());
        assertEquals((65 << 20) + 3, inode(tables, "tree/sparse").attributes().size());
        InodeId inherits = inode(tables, "tree/shared/inherits").attributes().inode();
        assertNotNull(tables.xattr(inherits, Name.of("system.posix_acl_access")));
    }

    private static void assertFeatures(Tables tables) {
        int main = volume(tables, "main").id();
        assertEquals(
                List.of("first", "second"),
                tables.snapshots().of(main).stream()
                        .filter(row -> !row.scheduled() && !row.isHeld())
                        .map(SnapshotRow::name)
                        .toList());
        assertEquals(List.of(), tables.snapshots().check(() -> {}));
        assertEquals("1d:30", requireNonNull(tables.snapshots().schedule(main)).keep());
        var shared =
                QuotaAccount.ofDirectory(main, inode(tables, "tree/shared").attributes().inode());
        assertEquals(new Usage(2_560, 100), requireNonNull(tables.usage().quota(shared)).limit());
        long pack = packOf(tables, "tree/cold/one.iso");
        assertEquals(pack, packOf(tables, "tree/cold/two.iso"));
        assertNotNull(tables.packs().pack(firstChunk(tables, "tree/plain.pack").pack()));
        assertEquals(3, requireNonNull(tables.packs().pack(pack)).fragments().size());
        int flags = inode(tables, "block-devices/shared").attributes().flags();
        assertEquals(Attributes.SHARED_DEVICE, flags & Attributes.SHARED_DEVICE);
        assertEquals(3, tables.nodes().size());
    }

    private static void assertPeople(Tables tables) {
        assertEquals(List.of("staff"), requireNonNull(tables.users().user("alice")).groups());
        assertEquals(VolumeRole.WRITER, tables.users().role("staff", "main"));
        var bob = tables.users().member(volume(tables, "diary").id(), "bob");
        assertEquals(VolumeRole.READER, requireNonNull(bob).role());
        assertTrue(tables.revocations().stream().anyMatch(row -> row.name().equals("stolen")));
    }

    /**
     * The first node has stopped with a checkpoint. The others were killed, and replay their logs.
     */
    @ParameterizedTest
    @ValueSource(strings = {"node1", "node2", "node3"})
    void aNodeHasSectorsThatThePasswordDecrypts(String node) throws Exception {
        ChunkRow chunk;
        MasterKey key;
        try (var store = RocksStore.open(kept.resolve("data/metadata1/store"), StoreBudget.SMALL)) {
            var tables = new StoredTables(store.keys());
            chunk = firstChunk(tables, "tree/a/numbers");
            String password = Files.readString(kept.resolve("secret/volume.pass")).strip();
            key = Keyring.open(volume(tables, "main").keyring(), bytes(password));
        }
        Path data = kept.resolve("data").resolve(node);
        var index = new ChunkIndex(data.resolve("index"), MEMORY_BYTES, MEMORY_BYTES, () -> {});
        try (var pool = new BufferPool("kept", MEMORY_BYTES);
                var store =
                        new SectorStore(
                                new DiskFiles(data, new HolePuncher()),
                                index,
                                StoreOptions.DEFAULT,
                                pool,
                                (name, loop) -> Thread.ofPlatform().name(name).start(loop),
                                Throwable::printStackTrace)) {
            assertFalse(store.identity().logDamaged());
            long[] run;
            synchronized (index.lock(chunk.id())) {
                run = index.locations(chunk.id(), new SectorRun(0, 1));
            }
            long location = RunWords.location(run, 0);
            var stored = ByteBuffer.allocateDirect(Payload.STORED_SECTOR_BYTES);
            requireNonNull(store.log().segment(LogPosition.segment(location)))
                    .readFully(stored, LogPosition.offset(location));
            assertEquals(1, StoredSectors.firstBad(stored.clear(), 0));

            var plain = ByteBuffer.allocateDirect(SectorRun.SECTOR_BYTES);
            try (var pass = new SectorCipher().begin()) {
                pass.use(key.unwrap(chunk.wrappedKey()), chunk.keyId(), RunWords.timestamp(run, 0));
                pass.decrypt(0, stored, 0, plain, 0);
            }
            String numbers =
                    IntStream.rangeClosed(1, 3_000)
                            .mapToObj(n -> n + "\n")
                            .collect(Collectors.joining());
            assertEquals(ByteBuffer.wrap(bytes(numbers), 0, SectorRun.SECTOR_BYTES), plain.clear());
        }
    }

    @Test
    void theSettingsAndCertificatesAreUnderstood() throws IOException {
        assertEquals("metadata2", settings("metadata2", MetadataConfig.class).name());
        assertEquals("rack3", settings("node3", StorageNodeConfig.class).rack());
        assertEquals("main", settings("mount1", MountConfig.class).volume());
        assertEquals("127.0.0.1", settings("admin", AdminConfig.class).metadataHost());
        var authority = CertificateAuthority.load(kept.resolve("pki"));
        assertEquals(
                Role.NODE, authority.holderOf(requireNonNull(authority.issued("node1"))).role());
    }

    private <T extends Record> T settings(String process, Class<T> type) {
        return ConfigFile.load(kept.resolve("conf").resolve(process + ".yaml"), type, Map.of());
    }

    private static VolumeRow volume(Tables tables, String name) {
        return tables.volumes().stream()
                .filter(row -> row.name().equals(name))
                .findFirst()
                .orElseThrow();
    }

    private static InodeRow inode(Tables tables, String path) {
        InodeId id = volume(tables, "main").root();
        for (String name : path.split("/", -1)) {
            id = requireNonNull(tables.entry(id, Name.of(name)), path).inode();
        }
        return requireNonNull(tables.inode(id), path);
    }

    private static ChunkRow firstChunk(Tables tables, String path) {
        var entry = tables.mapEntryAt(inode(tables, path).attributes().inode(), 0);
        return requireNonNull(tables.chunk(requireNonNull(entry, path).chunk()), path);
    }

    private static long packOf(Tables tables, String path) {
        var entry = tables.mapEntryAt(inode(tables, path).attributes().inode(), 0);
        return requireNonNull(tables.packs().packed(requireNonNull(entry).chunk()), path).pack();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }
}
