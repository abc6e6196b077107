#!/bin/sh
# Manages the services of the portable build, for install.sh and the RPM. Each command is safe to run again.
#
#   service.sh setup      on a first installation: create the user and tally.conf, and enable tally.service
#   service.sh restart    once /opt/tally/current leads to this build: start or restart the nodes with it
#   service.sh disable    before the files are removed: stop and disable all nodes
set -eu
umask 022

share=$(dirname "$0")

# systemd does not run in a chroot, or while an image is built.
booted() { [ -d /run/systemd/system ]; }

case ${1:-} in
setup)
    systemd-sysusers /usr/lib/sysusers.d/tally.conf
    [ -e /etc/tally/tally.conf ] || install -D -m 644 "$share/tally.conf" /etc/tally/tally.conf
    case $(systemctl is-enabled tally.service || :) in
    masked*) echo "tally.service is masked, so it is not started." ;;
    *) systemctl --quiet enable tally.service ;;
    esac
    ;;
restart)
    "$share/configure.sh"
    booted || exit 0
    "$share/restart_instances.sh" systemctl
    if systemctl --quiet is-enabled tally.service || systemctl --quiet is-active tally.service; then
        systemctl restart tally.service
    fi
    ;;
disable)
    ! booted || systemctl stop tally.service 'tally@*.service'
    # Disabling a template disables all of its instances.
    systemctl --quiet disable tally.service tally@.service
    echo "Tally's services are disabled. Its configuration stays in /etc/tally, and its data and keys in /var/lib/tally*."
    ;;
*) echo "usage: service.sh setup|restart|disable" >&2; exit 2 ;;
esac
