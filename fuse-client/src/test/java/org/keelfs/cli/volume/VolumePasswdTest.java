package org.keelfs.cli.volume;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.AtomicFile;
import org.keelfs.cli.host.PasswordFile;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.crypto.Keyring;
import org.keelfs.crypto.MasterKey;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.MetadataProto.VolumeReply;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import org.keelfs.wire.proto.VolumesProto.VolumeChangeReply;
import org.keelfs.wire.proto.VolumesProto.VolumePasswdRequest;
import picocli.CommandLine;

/** {@code volume passwd} against a server that may lose calls and answers. */
@Timeout(60)
final class VolumePasswdTest {
    private final Map<String, VolumeInfo> volumes = new ConcurrentHashMap<>();
    private final MasterKey key = MasterKey.random();

    @TempDir Path directory;
    @AutoClose private RpcTransport transport;
    private Path file;
    private volatile boolean losesCalls;
    private volatile boolean losesAnswers;

    @BeforeEach
    void start() throws IOException {
        Path pki = directory.resolve("pki");
        var authority = CertificateAuthority.create(pki);
        transport =
                new RpcTransport(
                        authority.issue("metadata1", Role.METADATA, List.of()), RpcConfig.DEFAULT);
        var port =
                transport.listen(
                        new InetSocketAddress("127.0.0.1", 0), (_, _) -> true, this::answer);
        var _ = authority.issue("admin", Role.ADMIN, List.of());
        Files.writeString(
                Files.createDirectories(directory.resolve("conf")).resolve("admin.yaml"),
                "metadata-port: %d\nca: %2$s/ca.crt\ncert: %2$s/admin.crt\nkey: %2$s/admin.key\n"
                        .formatted(port.address().getPort(), pki));
        file = directory.resolve("volume.pass");
        PasswordFile.generateIfMissing(file);
        add("v");
    }

    private void add(String name) throws IOException {
        volumes.put(
                name,
                VolumeInfo.newBuilder()
                        .setName(name)
                        .setKeyring(
                                ByteString.copyFrom(Keyring.encrypt(key, PasswordFile.read(file))))
                        .build());
    }

    private void answer(RpcRequest call) {
        switch (call.method().name()) {
            case "VOLUME" -> {
                var request = call.decode(VolumeRequest.parser());
                call.reply(
                        VolumeReply.newBuilder()
                                .addAllVolumes(
                                        request.hasList()
                                                ? volumes.values()
                                                : List.of(volumes.get(request.getInfo())))
                                .build());
            }
            case "VOLUME_PASSWD" -> {
                var request = call.decode(VolumePasswdRequest.parser());
                if (!losesCalls) {
                    volumes.computeIfPresent(
                            request.getName(),
                            (_, old) ->
                                    old.toBuilder().setKeyring(request.getNewKeyring()).build());
                }
                if (losesCalls || losesAnswers) {
                    call.fail(RpcStatus.DEADLINE, "no response");
                } else {
                    call.reply(VolumeChangeReply.getDefaultInstance());
                }
            }
            default -> call.reply(FindLeaderReply.newBuilder().setIncarnation(1).build());
        }
    }

    private int passwd(String... more) {
        var arguments =
                new ArrayList<>(
                        List.of(
                                "v",
                                "--dir",
                                directory.toString(),
                                "--password-file",
                                file.toString()));
        arguments.addAll(List.of(more));
        return new CommandLine(new VolumePasswd())
                .setExecutionExceptionHandler((e, _, _) -> ExitCode.of(e))
                .execute(arguments.toArray(String[]::new));
    }

    private void assertOpens(Path password, String volume) throws IOException {
        MasterKey opened =
                Keyring.open(
                        volumes.get(volume).getKeyring().toByteArray(),
                        PasswordFile.read(password));
        var _ = opened.unwrap(key.wrap(key.newChunkKey()));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aSecondRunFinishesAnInterruptedOne(boolean arrived) throws IOException {
        String old = Files.readString(file);
        Path next = directory.resolve("volume.pass.next");
        losesCalls = !arrived;
        losesAnswers = true;
        assertEquals(ExitCode.UNREACHABLE, passwd());
        assertOpens(arrived ? next : file, "v");
        String fresh = Files.readString(next);
        assertEquals(old, Files.readString(file));
        losesCalls = false;
        losesAnswers = false;
        assertEquals(ExitCode.OK, passwd());
        assertOpens(file, "v");
        assertEquals(fresh, Files.readString(file));
        assertFalse(Files.exists(next));
        try (var kept = Files.newDirectoryStream(directory, "volume.pass.until-*")) {
            assertEquals(old, Files.readString(kept.iterator().next()));
        }
    }

    @Test
    void aFileThatAnotherVolumeNeedsStays() throws IOException {
        add("w");
        assertEquals(ExitCode.IN_USE, passwd());
        assertOpens(file, "v");
        Path own = directory.resolve("v.pass");
        for (int run = 0; run < 2; run++) {
            assertEquals(ExitCode.OK, passwd("--new-password-file", own.toString()));
            assertOpens(own, "v");
            assertOpens(file, "w");
        }
        assertEquals(
                ExitCode.REFUSED,
                passwd("--new-password-file", directory.resolve("third.pass").toString()));
        assertFalse(Files.exists(directory.resolve("third.pass")));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "short",
                "a first line\nand a second",
                "no UTF-8: \377",
                "a blank follows ",
                " a blank leads",
                "U\0T\0F\0-\0"
            })
    void aPasswordThatAMountCannotReadIsRefused(String password) throws IOException {
        Path own = directory.resolve("v.pass");
        AtomicFile.write(own, password.getBytes(StandardCharsets.ISO_8859_1), "rw-------");
        assertEquals(ExitCode.USAGE, passwd("--new-password-file", own.toString()));
        assertOpens(file, "v");
    }

    @Test
    void aPrivateVolumeHasNoPassword() {
        volumes.put("v", VolumeInfo.newBuilder().setName("v").setOwner("alice").build());
        assertEquals(ExitCode.USAGE, passwd());
    }

    @Test
    void aNewFileNeedsItsDirectory() throws IOException {
        assertEquals(
                ExitCode.USAGE,
                passwd("--new-password-file", directory.resolve("missing/v.pass").toString()));
        assertOpens(file, "v");
    }

    @Test
    void aByteOrderMarkIsNoPartOfANewPassword() throws IOException {
        Path own = directory.resolve("v.pass");
        AtomicFile.write(
                own, "\uFEFFcorrect horse\r\n".getBytes(StandardCharsets.UTF_8), "rw-------");
        assertEquals(ExitCode.OK, passwd("--new-password-file", own.toString()));
        Files.writeString(own, "correct horse");
        assertOpens(own, "v");
    }

    /** Up to 0.3.0, all bytes but the last line end became the password. */
    @ParameterizedTest
    @ValueSource(strings = {"\357\273\277marked", "two\nlines", "caf\351", " blanks ", "\nsecond"})
    void aPasswordOfAnEarlierReleaseStillOpensItsVolume(String contents) throws IOException {
        Files.writeString(file, contents + "\r\n", StandardCharsets.ISO_8859_1);
        byte[] keyring = Keyring.encrypt(key, contents.getBytes(StandardCharsets.ISO_8859_1));
        volumes.put(
                "v",
                VolumeInfo.newBuilder()
                        .setName("v")
                        .setKeyring(ByteString.copyFrom(keyring))
                        .build());
        assertEquals(ExitCode.OK, passwd());
        assertOpens(file, "v");
    }
}
