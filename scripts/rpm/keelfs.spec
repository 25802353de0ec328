# The rpm has the files and the maintainer scripts of the Debian package. scripts/package defines these macros:
#   keelfs_version    the version
#   keelfs_files      the directory with the staged files
#   keelfs_debian     the directory with the maintainer scripts
#   keelfs_libraries  the shared libraries that the binaries need

# The start-up caches are valid only while the runtime and the jars stay as they are, so nothing may be stripped or repacked.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global _binary_payload w1.xzdio
%global _binary_filedigest_algorithm 8
%global version_file /usr/lib/keelfs/rpm-version
%global upgrade_marker /run/keelfs-rpm-upgrade

Name: keelfs
Version: %{keelfs_version}
Release: 1
Summary: Distributed POSIX file system
License: Unspecified
# The automatic dependencies would offer the private Java runtime to other packages.
AutoReqProv: no
Requires: %{keelfs_libraries}
# Files are named where RHEL, Fedora and SUSE have them in different packages.
Requires: bash, coreutils, findutils, fuse3, gawk, grep, sed, util-linux, /usr/bin/findmnt, /usr/bin/setpriv
Requires(post): coreutils, findutils, (shadow-utils or shadow)
Requires(preun): util-linux, /usr/bin/findmnt
# Only erasure coding needs ISA-L, which not every distribution has in its own repositories.
Recommends: libisal.so.2()(64bit)
Suggests: nbd, nfs-ganesha, nfs-ganesha-vfs

%description
Servers, mounts and tools of Keelfs. `keelfs cluster create` makes a cluster,
and `keelfs cluster join` adds a host to it.

%install
cp -a '%{keelfs_files}'/. '%{buildroot}'
echo '%{version}' >'%{buildroot}%{version_file}'

%files
%config(noreplace) /etc/logrotate.d/keelfs
%config(noreplace) /etc/needrestart/conf.d/keelfs.conf
/usr/bin/keelfs
/usr/lib/keelfs
/usr/lib/systemd/system/*
/usr/sbin/*
/usr/share/bash-completion/completions/keelfs
/usr/share/keelfs
%doc /usr/share/doc/keelfs
%doc /usr/share/man/man1/*

# Each shell scriptlet translates its argument, the number of versions that stay installed, to the arguments of dpkg.
%post
# During an upgrade, the jars of the old version are still on the class path at this point, so the restart of servers
# and mounts waits for the end of the transaction. Older versions of rpm do not report an upgrade there.
if [ "$1" -gt 1 ]; then exec touch %{upgrade_marker}; fi
set -- configure ""
%(cat '%{keelfs_debian}/postinst')

%posttrans
[ -e %{upgrade_marker} ] || exit 0
rm %{upgrade_marker}
set -- configure older
%(cat '%{keelfs_debian}/postinst')

%preun
if [ "$1" -eq 0 ]; then set -- remove; else set -- upgrade; fi
# The plugin "unshare" of rpm gives scriptlets their own mount namespace, where an unmount would only seem to work.
if [ "$1" = remove ] && [ "$(readlink /proc/self/ns/mnt)" != "$(readlink "/proc/$PPID/ns/mnt")" ] &&
    grep -qE ' - fuse(blk)?[.]keelfs ' "/proc/$PPID/mountinfo"; then
    echo "unmount all volumes of Keelfs first" >&2
    exit 1
fi
%(cat '%{keelfs_debian}/prerm')

%postun
if [ "$1" -eq 0 ]; then set -- remove; else set -- upgrade; fi
%(cat '%{keelfs_debian}/postrm')

# dnf installs an older package without the option that rpm asks for.
%pre -p <lua>
local file = io.open("%{version_file}")
if file then
    local installed = file:read("*l")
    file:close()
    if rpm.vercmp(installed, "%{version}") > 0 then
        error("keelfs %{version} may not read the data of " .. installed .. ": to install it anyway, remove the package first")
    end
end
