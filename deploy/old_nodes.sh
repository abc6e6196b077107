# shellcheck shell=sh
# Detects nodes that are too old to be upgraded while they run. The portable install.sh sources this file. It is copied into
# the Debian package's preinst and the RPM's pre scriptlet, where rpm would expand any percent sign.

oldest_running_version=0.12.0

# old_processes: prints the version and pid of each process that runs an installed tallyd that is too old, even if that
# file has since been replaced. Nodes in containers, and builds in other directories, are not part of this installation.
old_processes() {
    find /proc/[0-9]*/exe -maxdepth 0 '(' -lname '/usr/sbin/tallyd*' -o -lname '/opt/tally/*/sbin/tallyd*' ')' 2>/dev/null |
        while IFS=/ read -r _ _ pid _; do
            # shellcheck disable=SC3013 # Every sh on Linux has -ef.
            [ "/proc/$pid/root" -ef / ] || continue
            # Read the text of --version instead of running the program, whose libraries may have been removed.
            version=$(LC_ALL=C grep -saoE 'tallyd [0-9]+\.[0-9]+\.[0-9]+' "/proc/$pid/exe" | sed -n '1s/tallyd //p')
            [ -z "$version" ] || { echo "$oldest_running_version" && echo "$version"; } | sort -C -V || echo "$version $pid"
        done
}

# refuse_old_nodes: fails, with advice on standard error, if such a process exists.
refuse_old_nodes() {
    old=$(old_processes)
    [ -n "$old" ] || return 0
    old_version=$(echo "$old" | sed 's/ .*//; q') old_pids=$(echo "$old" | cut -d ' ' -f 2 | sort -n | xargs)
    cat >&2 <<END
Tally $old_version is running (pid $old_pids), so nothing was installed.
A running node can be upgraded only from $oldest_running_version or later. Do one of these:
  - Upgrade every node to $oldest_running_version first, following its manual. If that version is already
    installed, restart the node if you have not, and wait until the calls from before the restart have ended.
  - Stop all nodes, on every machine of a cluster. Then install this version everywhere, and start them.
    Under systemd, stop them with: systemctl stop tally 'tally@*'
END
    return 1
}
