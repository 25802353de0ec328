package org.keelfs.cli;

import java.io.IOException;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Name and address of this host in the network. */
final class ThisMachine {
    private static final int NAME_CHARS_MAX = 48;

    /** An address for documentation (RFC 5737). No packet is sent there. */
    private static final InetSocketAddress ELSEWHERE = new InetSocketAddress("192.0.2.1", 9);

    private ThisMachine() {}

    /** The host name, as a part of the names of certificates. */
    static String name() throws IOException {
        String host = Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
        String name = host.replaceAll("[^A-Za-z0-9]+", "-").replaceAll("^-+|-+$", "");
        return name.isEmpty() ? "host" : name.substring(0, Math.min(NAME_CHARS_MAX, name.length()));
    }

    /**
     * The address at which others reach this machine: that of the default route, or the only one.
     */
    static String address() throws SocketException {
        try (var socket = new DatagramSocket()) {
            socket.connect(ELSEWHERE);
            return socket.getLocalAddress().getHostAddress();
        } catch (SocketException _) {
            return onlyAddress();
        }
    }

    private static String onlyAddress() throws SocketException {
        List<String> addresses = new ArrayList<>();
        for (NetworkInterface each : NetworkInterface.networkInterfaces().toList()) {
            for (InetAddress address : each.inetAddresses().toList()) {
                if (address instanceof Inet4Address && !address.isLoopbackAddress()) {
                    addresses.add(address.getHostAddress());
                }
            }
        }
        if (addresses.size() != 1) {
            throw new CliException(
                    ExitCode.USAGE,
                    addresses.isEmpty()
                            ? "this machine has no network; --host 127.0.0.1 makes a cluster of one machine"
                            : "choose one of the addresses of this machine with --host: "
                                    + String.join(", ", addresses));
        }
        return addresses.getFirst();
    }
}
