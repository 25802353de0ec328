# Makes the directory $1 with everything that is hard to copy. Run by bash, as root.
mkdir "$1"
cd "$1"
long="$(printf 'n%.0s' {1..255})"
mkdir -p "deep/$long/$long" empty $'not-utf8-\xff\xfe' shared read-only
echo deep >"deep/$long/$long/"$'\xe4'
echo odd >$'not-utf8-\xff\xfe/line\nbreak \\ %25 ä'
echo inside >read-only/file
: >nothing
head -c 1500001 /dev/urandom >large
head -c 8192 /dev/zero >zeros

echo linked >one
ln one shared/two
ln "deep/$long/$long/"$'\xe4' three
ln -s /etc/passwd absolute
ln -s "../$long/"$'\xff' dangling
ln -s deep to-directory
ln absolute absolute-again
mkfifo fifo
mknod character c 1 3
mknod block b 259 70000

truncate -s 5M only-hole
truncate -s 3M holes
for block in 1 3 5 7 9 11 300; do dd if=large of=holes bs=4k count=1 seek=$block conv=notrunc status=none; done
printf end >>holes
printf start >"ends-in-hole-${long:0:100}"
truncate -s 1000001 ends-in-hole-*

chown 1234:5678 one
chown 4000000000:3000000000 nothing
chown -h 7:8 dangling fifo
cp one setuid
chown 1234:5678 setuid
chmod 6755 setuid
chmod 1777 empty
chmod 2750 shared
chmod 0 zeros
echo inherits-nothing >shared/plain
setfacl -m u:1234:rw,g:daemon:r,m::r one
setfacl -m u:77:rwx -m d:g:5678:rx shared
setfattr -n user.binary -v 0x00ff0a80c33d large
setfattr -n $'user.a=b%3D\xff' -v odd large
setfattr -n user.empty large
setfattr -n user.top -v 1 .
setfattr -h -n trusted.link -v 1 dangling
setfattr -n security.capability -v 0x0100000200200000000000000000000000000000 setuid
chmod 555 read-only

touch -d '2001-02-03 04:05:06.123456789' large shared .
touch -h -d '1969-07-20 20:17:40.000000001' dangling one
touch -d '2250-01-01' nothing
