package org.keelfs.parity;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.invoke.MethodHandle;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Invariant;
import org.keelfs.model.ErasureCode;

/**
 * The functions of erasure_code.h in Intel's ISA-L. The library is loaded at its first use.
 * Thread-safe.
 */
@SuppressWarnings("restricted")
final class Isal {
    /** Bytes of the tables for one coefficient. */
    private static final int TABLE_BYTES = 32;

    private static volatile @Nullable Isal loaded;
    private final MethodHandle generate;
    private final MethodHandle invert;
    private final MethodHandle multiply;
    private final MethodHandle initTables;
    private final MethodHandle encode;

    private Isal(SymbolLookup library) {
        Linker linker = Linker.nativeLinker();
        generate =
                linker.downcallHandle(
                        library.findOrThrow("gf_gen_rs_matrix"),
                        FunctionDescriptor.ofVoid(ADDRESS, JAVA_INT, JAVA_INT));
        invert =
                linker.downcallHandle(
                        library.findOrThrow("gf_invert_matrix"),
                        FunctionDescriptor.of(JAVA_INT, ADDRESS, ADDRESS, JAVA_INT));
        multiply =
                linker.downcallHandle(
                        library.findOrThrow("gf_mul"),
                        FunctionDescriptor.of(JAVA_BYTE, JAVA_BYTE, JAVA_BYTE));
        initTables =
                linker.downcallHandle(
                        library.findOrThrow("ec_init_tables"),
                        FunctionDescriptor.ofVoid(JAVA_INT, JAVA_INT, ADDRESS, ADDRESS));
        encode =
                linker.downcallHandle(
                        library.findOrThrow("ec_encode_data"),
                        FunctionDescriptor.ofVoid(
                                JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS, ADDRESS, ADDRESS));
    }

    /** Returns the bindings, or throws EIO if the library is not installed. */
    static Isal get() {
        Isal known = loaded;
        if (known == null) {
            try {
                known = new Isal(SymbolLookup.libraryLookup("libisal.so.2", Arena.global()));
            } catch (IllegalArgumentException e) {
                throw new FsException(
                        Errno.EIO,
                        "parity needs the library ISA-L: install the package libisal2",
                        e);
            }
            loaded = known;
        }
        return known;
    }

    /** See {@link Parity#recover}. All segments have {@code length} bytes or more. */
    void recover(
            ErasureCode code,
            int[] sources,
            List<MemorySegment> from,
            int[] wanted,
            List<MemorySegment> to,
            int length) {
        int k = code.data();
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment tables = arena.allocate((long) TABLE_BYTES * k * wanted.length);
            initTables.invokeExact(
                    k, wanted.length, coefficients(code, sources, wanted, arena), tables);
            encode.invokeExact(
                    length, k, wanted.length, tables, addresses(from, arena), addresses(to, arena));
        } catch (RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new IllegalStateException("a call of ISA-L failed", e);
        }
    }

    /** The wanted rows of the code's matrix, times the inverse of the sources' rows. */
    private MemorySegment coefficients(ErasureCode code, int[] sources, int[] wanted, Arena arena)
            throws Throwable {
        long k = code.data();
        MemorySegment matrix = arena.allocate(code.fragments() * k);
        generate.invokeExact(matrix, code.fragments(), code.data());
        MemorySegment chosen = arena.allocate(k * k);
        for (int i = 0; i < k; i++) {
            MemorySegment.copy(matrix, sources[i] * k, chosen, i * k, k);
        }
        MemorySegment inverse = arena.allocate(k * k);
        Invariant.check(
                (int) invert.invokeExact(chosen, inverse, code.data()) == 0,
                "the sources of %s are independent",
                code);
        MemorySegment product = arena.allocate(wanted.length * k);
        for (int row = 0; row < wanted.length; row++) {
            for (int column = 0; column < k; column++) {
                int sum = 0;
                for (int i = 0; i < k; i++) {
                    sum ^=
                            (byte)
                                    multiply.invokeExact(
                                            matrix.get(JAVA_BYTE, wanted[row] * k + i),
                                            inverse.get(JAVA_BYTE, i * k + column));
                }
                product.set(JAVA_BYTE, row * k + column, (byte) sum);
            }
        }
        return product;
    }

    private static MemorySegment addresses(List<MemorySegment> segments, Arena arena) {
        MemorySegment array = arena.allocate(ADDRESS, segments.size());
        for (int i = 0; i < segments.size(); i++) {
            array.setAtIndex(ADDRESS, i, segments.get(i));
        }
        return array;
    }
}
