package org.keelfs.model;

import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * A systematic Reed-Solomon code. Any {@code data} of its fragments suffice to reconstruct all
 * others.
 *
 * @param data k, 2 to 12
 * @param parity m, 1 to 4. The first parity fragment is the XOR of the data fragments
 */
public record ErasureCode(int data, int parity) {
    /** Within these limits each choice of k rows of ISA-L's Vandermonde matrix has an inverse. */
    public static final int DATA_MAX = 12;

    public static final int PARITY_MAX = 4;
    public static final ErasureCode XOR = new ErasureCode(2, 1);

    /**
     * @throws FsException EINVAL outside of the limits
     */
    public ErasureCode {
        FsException.require(
                data >= 2 && data <= DATA_MAX && parity >= 1 && parity <= PARITY_MAX,
                Errno.EINVAL,
                "a code has 2 to 12 data fragments and 1 to 4 parity fragments");
    }

    /** Parses "xor" or "K+M". EINVAL for other text. */
    public static ErasureCode parse(String text) {
        if (text.equals("xor")) {
            return XOR;
        }
        FsException.require(
                text.matches("[0-9]{1,3}\\+[0-9]{1,3}"),
                Errno.EINVAL,
                "a code is xor or K+M, such as 4+2");
        int plus = text.indexOf('+');
        return new ErasureCode(
                Integer.parseInt(text.substring(0, plus)),
                Integer.parseInt(text.substring(plus + 1)));
    }

    public int fragments() {
        return data + parity;
    }

    /** Returns the smallest number of hosts with which the data survives the loss of one host. */
    public int hostsMin() {
        return Math.ceilDiv(fragments(), parity);
    }

    @Override
    public String toString() {
        return data + "+" + parity;
    }
}
