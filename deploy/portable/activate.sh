#!/bin/sh
# Puts the portable build that contains this script into service. install.sh and the RPM run it once the files are in
# place. It is safe to run again.
#
#   activate.sh          set up a first installation, or upgrade the running nodes
#   activate.sh --stop   stop and disable all nodes, before the files are removed
set -eu
umask 022

share=$(cd -P "$(dirname "$0")" && pwd)
home=${share%/share/tally}

# systemd does not run in a chroot, or while an image is built.
booted() { [ -d /run/systemd/system ]; }

if [ "${1:-}" = --stop ]; then
    ! booted || systemctl stop tally.service 'tally@*.service'
    # Disabling a template disables all of its instances.
    systemctl --quiet disable tally.service tally@.service
    echo "Tally's configuration stays in /etc/tally, and its data and keys in /var/lib/tally and /var/lib/tally-NAME."
    exit 0
fi

if [ ! -L /opt/tally/current ]; then
    systemd-sysusers /usr/lib/sysusers.d/tally.conf
    [ -e /etc/tally/tally.conf ] || install -D -m 644 "$share/tally.conf" /etc/tally/tally.conf
    systemctl --quiet enable tally.service
fi

# Switch atomically, and only to files that are on disk. Running processes keep the libraries that they have mapped.
# An upgrade does this first, because rpm removes the old build even if this script fails.
sync -f "$home"
ln -sfn "${home##*/}" /opt/tally/current.new
mv -T /opt/tally/current.new /opt/tally/current

"$share/configure.sh"
booted || exit 0
"$share/restart_instances.sh" systemctl
if systemctl --quiet is-enabled tally.service || systemctl --quiet is-active tally.service; then
    systemctl restart tally.service
fi
