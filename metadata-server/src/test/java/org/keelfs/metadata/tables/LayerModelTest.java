package org.keelfs.metadata.tables;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.schema.Counter;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.SnapshotTables;

/** Random changes, snapshots and deletions against full copies (DESIGN, "Snapshots"). */
class LayerModelTest {
    private static final int SEEDS = 20;
    private static final int STEPS = 800;

    /** Every variant is caught well before. */
    private static final int MUTANT_SEEDS_MAX = 300;

    private static void play(long seed, LayerMutant mutant) {
        var model = new LayerModel(seed, mutant);
        model.play(STEPS);
        model.finish();
    }

    @Test
    void noSnapshotChangesAndNothingIsLeft() {
        for (long seed = 1; seed <= SEEDS; seed++) {
            long each = seed;
            assertDoesNotThrow(() -> play(each, LayerMutant.NONE), "seed " + seed);
        }
    }

    @Test
    void noSnapshotChangesWhileSlotsAreReused() {
        for (long seed = 1; seed <= 3; seed++) {
            var model = new LayerModel(seed, LayerMutant.NONE);
            model.wrapNumbers();
            model.play(STEPS);
            model.finish();
        }
    }

    @Test
    void numbersWrapOnlyAfterTheFormatSwitch() {
        var tables = new StoredTables(new MemoryKeys());
        SnapshotTables rows = tables.snapshots();
        rows.add(new SnapshotRow(1, rows.drawNumbers(1, 2), "kept", 0, false, false, new byte[0]));
        assertEquals(InodeId.SLOT_MAX + 1, rows.drawNumbers(1, 2 * InodeId.SLOT_MAX));
        assertEquals(InodeId.SLOT_MAX, SnapshotRow.numberMax(tables));

        tables.putCounter(Counter.FORMAT, MetadataFormat.NEWEST);
        assertEquals(InodeId.SLOT_MAX + 3, rows.drawNumbers(1, 1));
        int max = SnapshotRow.numberMax(tables);
        assertEquals(max + 1, rows.drawNumbers(1, max));
    }

    /** The old versions of one directory fill several pages of a scan. */
    @Test
    void aLargeDirectoryIsListedAsItWas() {
        var model = new LayerModel(1, LayerMutant.NONE);
        RandomChanges volume = model.firstVolume();
        var random = new Random(1);
        var names = new HashSet<Name>();
        var snapshots = new ArrayList<SnapshotRow>();
        for (int round = 0; round < 4; round++) {
            for (int i = 0; i < 700; i++) {
                Name name = Name.of("n" + i);
                if (round == 0 || random.nextInt(3) > 0) {
                    NamespaceCommand<?> command =
                            names.add(name) || !names.remove(name)
                                    ? CreateCommand.of(volume.root, name, FileType.FIFO.modeBits())
                                    : new UnlinkCommand(volume.root, name, false);
                    model.command(tables -> assertNull(volume.run(tables, command).errno()));
                }
            }
            snapshots.add(model.snapshot(volume));
        }
        model.beginDeletion(snapshots.remove(1));
        assertTrue(model.deletionStep(1_000));
        snapshots.forEach(model::checkView);
        model.finish();
    }

    @ParameterizedTest
    @EnumSource(value = LayerMutant.class, mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    @Tag("extended")
    void isCaught(LayerMutant mutant) {
        var broken =
                assertThrows(
                        AssertionError.class,
                        () -> {
                            for (long seed = 1; seed <= MUTANT_SEEDS_MAX; seed++) {

                                play(seed, mutant);
                            }
                        });
        assertTrue(broken.getMessage().startsWith(mutant.promise + ":"), broken.getMessage());
    }
}
