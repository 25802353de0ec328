package org.keelfs.cli.host;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.channels.UnsupportedAddressTypeException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.TreeSet;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.process.BootWaits;

/** Name and address of this host in the network. */
public final class ThisHost {
    private static final int NAME_CHARS_MAX = 48;

    /** Addresses for documentation (RFC 5737, RFC 3849). No packet is sent there. */
    private static final List<String> ELSEWHERE = List.of("192.0.2.1", "2001:db8::1");

    private static final int DISCARD_PORT = 9;

    /** A flag of an address in /proc/net/if_inet6. */
    private static final int IFA_F_TEMPORARY = 1;

    /** Hexadecimal digits of the network in an IPv6 address. */
    private static final int NETWORK_DIGITS = 16;

    private ThisHost() {}

    /** The host name, in the form used within certificate names. */
    public static String name() throws IOException {
        String host = Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
        String name = host.replaceAll("[^A-Za-z0-9]+", "-").replaceAll("^-+|-+$", "");
        return name.isEmpty() ? "host" : name.substring(0, Math.min(NAME_CHARS_MAX, name.length()));
    }

    /**
     * Returns the address at which other hosts reach this one: the source address of the default
     * route, or else the host's only address. IPv4 is preferred to IPv6.
     */
    public static String address() throws IOException {
        for (String elsewhere : ELSEWHERE) {
            try (var socket = new DatagramSocket()) {
                socket.connect(new InetSocketAddress(elsewhere, DISCARD_PORT));
                if (isForOthers(socket.getLocalAddress())) {
                    return lasting(socket.getLocalAddress());
                }
            } catch (SocketException | UncheckedIOException | UnsupportedAddressTypeException _) {
                // This family has no default route.
            }
        }
        return onlyAddress();
    }

    /**
     * Checks that a user-supplied name or address, with or without brackets, belongs to this host.
     * A server would wait forever for a wrong address to appear.
     */
    public static String own(String given) {
        String host = given.replaceFirst("^\\[(.*)]$", "$1");
        if (!BootWaits.isOwnAddress(host)) {
            throw new CliException(ExitCode.USAGE, host + " is not an address of this host");
        }
        return host.endsWith("::") ? host + "0" : host; // YAML reads a trailing colon as a key.
    }

    /**
     * Returns whether other hosts can use this address. A link-local IPv6 address is unsuitable
     * because it needs an interface name, which differs between hosts.
     */
    private static boolean isForOthers(InetAddress address) {
        return !address.isLoopbackAddress()
                && !address.isAnyLocalAddress()
                && (address instanceof Inet4Address || !address.isLinkLocalAddress());
    }

    /**
     * Converts a local address into one that is stable enough for a configuration file. Linux
     * prefers temporary IPv6 addresses (RFC 8981), which expire within days, so such an address is
     * replaced by the permanent address in the same network.
     */
    public static String lasting(InetAddress address) throws IOException {
        if (address instanceof Inet4Address) {
            return address.getHostAddress();
        }
        String own = HexFormat.of().formatHex(address.getAddress());
        List<String> lasting =
                Files.readAllLines(Path.of("/proc/net/if_inet6")).stream()
                        .map(line -> line.split(" +", -1))
                        .filter(field -> (Integer.parseInt(field[4], 16) & IFA_F_TEMPORARY) == 0)
                        .map(field -> field[0])
                        .filter(hex -> hex.regionMatches(0, own, 0, NETWORK_DIGITS))
                        .toList();
        String chosen = lasting.isEmpty() || lasting.contains(own) ? own : lasting.getFirst();
        return InetAddress.getByAddress(HexFormat.of().parseHex(chosen)).getHostAddress();
    }

    private static String onlyAddress() throws IOException {
        List<InetAddress> all =
                NetworkInterface.networkInterfaces()
                        .flatMap(NetworkInterface::inetAddresses)
                        .filter(ThisHost::isForOthers)
                        .toList();
        boolean hasIpv4 = all.stream().anyMatch(Inet4Address.class::isInstance);
        var addresses = new TreeSet<String>();
        for (InetAddress address : all) {
            if (!hasIpv4 || address instanceof Inet4Address) {
                addresses.add(lasting(address));
            }
        }
        if (addresses.size() != 1) {
            throw new CliException(
                    ExitCode.USAGE,
                    addresses.isEmpty()
                            ? "this host has no network; --host 127.0.0.1 makes a cluster of one host"
                            : "choose one of the addresses of this host with --host: "
                                    + String.join(", ", addresses));
        }
        return addresses.getFirst();
    }
}
