package org.keelfs.metadata.tables;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.VolumeRole;
import org.keelfs.schema.GroupRow;
import org.keelfs.schema.HostRow;
import org.keelfs.schema.LoginRow;
import org.keelfs.schema.MemberRow;
import org.keelfs.schema.RoleRow;
import org.keelfs.schema.UserRow;
import org.keelfs.schema.UserTables;
import org.keelfs.schema.proto.Rows;

/**
 * Implements {@link UserTables}, the tables of users, groups, hosts and their roles, over a key
 * space. As thread-safe as the key space.
 */
record StoredUsers(KeySpace keys) implements UserTables {
    /** Separates a name from a volume in a key. No name of a user or group has this character. */
    static final char SEPARATOR = '/';

    @Override
    public @Nullable UserRow user(String name) {
        return get(Keys.PERSON, name, StoredUsers::userRowOf);
    }

    @Override
    public List<UserRow> usersAfter(String name, int limit) {
        return after(Keys.PERSON, name, limit, StoredUsers::userRowOf);
    }

    @Override
    public void putUser(UserRow row) {
        var value =
                Rows.Person.newBuilder()
                        .setUid(row.uid())
                        .setAccount(row.account())
                        .setEnabledMs(row.enabledMs())
                        .addAllGroups(row.groups());
        put(Keys.PERSON, row.name(), value.build().toByteArray());
    }

    @Override
    public void deleteUser(String name) {
        keys.delete(Family.CLUSTER, keyOf(Keys.PERSON, name));
        keys.delete(Family.CLUSTER, keyOf(Keys.LOGIN, name));
        deleteAll(Keys.ROLE, name);
        deleteSlots(name);
    }

    @Override
    public @Nullable LoginRow login(String user) {
        return get(Keys.LOGIN, user, (_, value) -> loginOf(value));
    }

    @Override
    public void putLogin(String user, LoginRow row) {
        var value =
                Rows.Login.newBuilder()
                        .setProofHash(ByteString.copyFrom(row.proofHash()))
                        .setWallet(ByteString.copyFrom(row.wallet()))
                        .setTokenUntilMs(row.tokenUntilMs())
                        .setIssuedMs(row.issuedMs());
        row.copies().forEach((id, wallet) -> value.addCopiesBuilder().setId(id).setWallet(wallet));
        put(Keys.LOGIN, user, value.build().toByteArray());
    }

    @Override
    public @Nullable GroupRow group(String name) {
        return get(Keys.GROUP, name, StoredUsers::groupOf);
    }

    @Override
    public List<GroupRow> groupsAfter(String name, int limit) {
        return after(Keys.GROUP, name, limit, StoredUsers::groupOf);
    }

    @Override
    public void putGroup(GroupRow row) {
        put(Keys.GROUP, row.name(), bytesOf(row.gid()));
    }

    @Override
    public void deleteGroup(String name) {
        keys.delete(Family.CLUSTER, keyOf(Keys.GROUP, name));
        deleteAll(Keys.ROLE, name);
    }

    @Override
    public @Nullable String nameOfId(int id) {
        byte[] value = keys.get(Family.CLUSTER, Keys.of(Keys.ID, id));
        return value == null ? null : new String(value, StandardCharsets.UTF_8);
    }

    @Override
    public void putNameOfId(int id, String name) {
        keys.put(Family.CLUSTER, Keys.of(Keys.ID, id), name.getBytes(StandardCharsets.UTF_8));
    }

    @Override
    public int nextId() {
        byte[] value = keys.get(Family.CLUSTER, keyOf(Keys.NEXT_ID, ""));
        return value == null ? 0 : Keys.intAt(value, 0);
    }

    @Override
    public void putNextId(int id) {
        put(Keys.NEXT_ID, "", bytesOf(id));
    }

    @Override
    public @Nullable VolumeRole role(String name, String volume) {
        return get(
                Keys.ROLE, name + SEPARATOR + volume, (_, value) -> VolumeRole.values()[value[0]]);
    }

    @Override
    public List<RoleRow> rolesAfter(String name, String volume, int limit) {
        return after(Keys.ROLE, name + SEPARATOR + volume, limit, StoredUsers::roleOf);
    }

    @Override
    public void putRole(String name, String volume, @Nullable VolumeRole role) {
        keys.change(
                Family.CLUSTER,
                keyOf(Keys.ROLE, name + SEPARATOR + volume),
                role == null ? null : new byte[] {(byte) role.ordinal()});
    }

    @Override
    public byte @Nullable [] slot(String user, String volume) {
        return keys.get(Family.CLUSTER, keyOf(Keys.SLOT, user + SEPARATOR + volume));
    }

    @Override
    public void putSlot(String user, String volume, byte[] keyring) {
        put(Keys.SLOT, user + SEPARATOR + volume, keyring);
    }

    @Override
    public void deleteSlots(String user) {
        deleteAll(Keys.SLOT, user);
    }

    @Override
    public @Nullable MemberRow member(int volume, String user) {
        return get(Keys.MEMBER, memberName(volume, user), (_, value) -> memberOf(user, value));
    }

    @Override
    public List<MemberRow> members(int volume) {
        List<MemberRow> rows = new ArrayList<>();
        byte[] prefix = keyOf(Keys.MEMBER, memberName(volume, ""));
        keys.scan(
                Family.CLUSTER,
                prefix,
                prefix,
                (key, value) ->
                        rows.add(
                                memberOf(
                                        new String(
                                                Keys.from(key, prefix.length),
                                                StandardCharsets.UTF_8),
                                        value)));
        return rows;
    }

    @Override
    public void putMember(int volume, MemberRow row) {
        var value =
                Rows.Member.newBuilder()
                        .setAccount(row.account())
                        .setRole(row.role().ordinal())
                        .setSlot(ByteString.copyFrom(row.slot()))
                        .setOffer(ByteString.copyFrom(row.offer()));
        put(Keys.MEMBER, memberName(volume, row.user()), value.build().toByteArray());
    }

    @Override
    public void deleteMember(int volume, String user) {
        keys.delete(Family.CLUSTER, keyOf(Keys.MEMBER, memberName(volume, user)));
    }

    private static String memberName(int volume, String user) {
        return Integer.toString(volume) + SEPARATOR + user;
    }

    private static MemberRow memberOf(String user, byte[] value) {
        var in = RowMessages.parse(Rows.Member.parser(), value);
        return new MemberRow(
                user,
                in.getAccount(),
                VolumeRole.values()[in.getRole()],
                in.getSlot().toByteArray(),
                in.getOffer().toByteArray());
    }

    @Override
    public @Nullable HostRow host(String name) {
        return get(Keys.HOST, name, StoredUsers::hostOf);
    }

    @Override
    public List<HostRow> hostsAfter(String name, int limit) {
        return after(Keys.HOST, name, limit, StoredUsers::hostOf);
    }

    @Override
    public void putHost(HostRow row) {
        var value =
                Rows.Host.newBuilder()
                        .setAccount(row.account())
                        .setRights(RowMessages.message(row.privileges()));
        put(Keys.HOST, row.name(), value.build().toByteArray());
    }

    @Override
    public byte @Nullable [] lastChange() {
        return keys.get(Family.CLUSTER, keyOf(Keys.LAST_CHANGE, ""));
    }

    @Override
    public void putLastChange(byte[] requestId) {
        put(Keys.LAST_CHANGE, "", requestId);
    }

    private <T> @Nullable T get(byte kind, String name, BiFunction<String, byte[], T> rowOf) {
        byte[] value = keys.get(Family.CLUSTER, keyOf(kind, name));
        return value == null ? null : rowOf.apply(name, value);
    }

    private <T> List<T> after(
            byte kind, String name, int limit, BiFunction<String, byte[], T> rowOf) {
        List<T> rows = new ArrayList<>();
        keys.scan(
                Family.CLUSTER,
                new byte[] {kind},
                keyOf(kind, name + '\0'),
                (key, value) ->
                        rows.size() < limit
                                && rows.add(
                                        rowOf.apply(
                                                new String(
                                                        Keys.from(key, 1), StandardCharsets.UTF_8),
                                                value)));
        return rows;
    }

    private void put(byte kind, String name, byte[] value) {
        keys.put(Family.CLUSTER, keyOf(kind, name), value);
    }

    /** Deletes the rows of a name for all volumes. */
    private void deleteAll(byte kind, String name) {
        List<byte[]> found = new ArrayList<>();
        byte[] prefix = keyOf(kind, name + SEPARATOR);
        keys.scan(Family.CLUSTER, prefix, prefix, (key, _) -> found.add(key));
        found.forEach(key -> keys.delete(Family.CLUSTER, key));
    }

    private static byte[] keyOf(byte kind, String name) {
        return Keys.of(kind, name.getBytes(StandardCharsets.UTF_8));
    }

    private static byte[] bytesOf(int number) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
    }

    private static UserRow userRowOf(String name, byte[] value) {
        var in = RowMessages.parse(Rows.Person.parser(), value);
        return new UserRow(
                name,
                in.getUid(),
                in.getAccount(),
                in.getEnabledMs(),
                List.copyOf(in.getGroupsList()));
    }

    private static LoginRow loginOf(byte[] value) {
        var in = RowMessages.parse(Rows.Login.parser(), value);
        var copies = new LinkedHashMap<ByteString, ByteString>();
        in.getCopiesList().forEach(each -> copies.put(each.getId(), each.getWallet()));
        return new LoginRow(
                in.getProofHash().toByteArray(),
                in.getWallet().toByteArray(),
                in.getTokenUntilMs(),
                in.getIssuedMs(),
                copies);
    }

    private static GroupRow groupOf(String name, byte[] value) {
        return new GroupRow(name, Keys.intAt(value, 0));
    }

    private static RoleRow roleOf(String both, byte[] value) {
        int end = both.indexOf(SEPARATOR);
        return new RoleRow(
                both.substring(0, end), both.substring(end + 1), VolumeRole.values()[value[0]]);
    }

    private static HostRow hostOf(String name, byte[] value) {
        var in = RowMessages.parse(Rows.Host.parser(), value);
        return new HostRow(name, in.getAccount(), RowMessages.privileges(in.getRights()));
    }
}
