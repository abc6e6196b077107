#!/bin/sh
# Manages the services of the portable build, for install.sh and the RPM. Each command is safe to run again.
#
#   service.sh setup      on a first installation: create the user and enable tally.service
#   service.sh restart    once /opt/tally/current leads to this build: create tally.conf if missing, and restart the nodes
#   service.sh disable    before the files are removed: stop and disable all nodes
set -eu
umask 022

share=$(dirname "$0")

# systemd does not run in a chroot, or while an image is built.
booted() { [ -d /run/systemd/system ]; }

case ${1:-} in
setup)
    systemd-sysusers /usr/lib/sysusers.d/tally.conf
    case $(systemctl is-enabled tally.service || :) in
    masked*) ;;
    *) systemctl --quiet enable tally.service ;;
    esac
    ;;
restart)
    # Purging the Debian package deletes this file even if the portable build has replaced the package.
    "$share/configure.sh" --create
    booted || exit 0
    "$share/restart_instances.sh" systemctl
    if systemctl --quiet is-enabled tally.service || systemctl --quiet is-active tally.service; then
        systemctl restart tally.service
    else
        echo "tally.service is $(systemctl is-enabled tally.service), so it is not started."
    fi
    ;;
disable)
    ! booted || systemctl stop 'tally-hook@*.service' 'tally-backup*.timer' 'tally-backup*.service' tally.service 'tally@*.service'
    # Disabling a template disables all of its instances.
    systemctl --quiet disable tally.service tally@.service tally-backup.timer tally-backup@.timer tally-hook@.service
    echo "Tally's services are disabled. Its configuration stays in /etc/tally, and its data and keys in /var/lib/tally*."
    ;;
*) echo "usage: service.sh setup|restart|disable" >&2; exit 2 ;;
esac
