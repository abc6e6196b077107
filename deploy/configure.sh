#!/bin/sh
# Chooses the FastAGI port of a new node, and writes the file that Asterisk's dialplan includes. The package runs this as
# root before it starts the service. It is safe to run again.
set -eu
umask 022

share=$(dirname "$0")
# shellcheck source=deploy/ports.sh
. "$share/ports.sh"
conf=/etc/tally/tally.conf include=/etc/tally/extensions_tally.conf
checksum_label='; Upgrades replace this file, except for its URL, unless you edit other lines. Checksum: '

settings() { grep -v '^\(#\|$\)' "$1"; }
url_in_include() { [ ! -f "$include" ] || sed -n 's/^TALLY=//p' "$include" | head -n 1; }
checksum() { grep -v -e '^TALLY=' -e "^$checksum_label" "$1" | cksum | cut -d ' ' -f 1; }

# values SECTION NAME [FILE]: prints each value of that setting in FILE, by default tally.conf.
values() {
    LC_ALL=C awk -v section="[$1]" -v name="^$2[=:]" '
        { sub(/^\357\273\277/, ""); sub(/[ \t][;#].*|\r/, ""); bare = tolower($0); gsub(/[ \t]/, "", bare) }
        bare ~ /^\[/ { inside = index(bare, section) == 1 }
        inside && bare ~ name { sub(/^[^=:]*(=>?|:)[ \t]*["\047]?/, ""); sub(/["\047]?[ \t]*$/, ""); print }' "${3:-$conf}"
}

# has_run: true if the node has been started before. A relative state directory begins at that of tally.conf.
# The default directory is checked regardless, because tallyd accepts more syntax than values() does.
has_run() (cd "${conf%/*}" && { [ -e /var/lib/tally/node.key ] || [ -e "$(values node state)/node.key" ]; })

# choose_port: sets $port, and $reason if the port is not the default.
choose_port() {
    port=4573
    if [ -f "$include" ]; then
        # If an upgrade has put the shipped tally.conf back, the node must stay where the dialplan calls it. That port
        # may belong to another node, unless this function could have chosen it or the replaced file names it.
        called=$(url_in_include | sed -n 's|^agi://127\.0\.0\.1:\([0-9]*\)$|\1|p')
        [ "${called:-4573}" != 4573 ] || return 0
        previous=$([ ! -f "$conf.dpkg-old" ] || values fastagi listen "$conf.dpkg-old" | sed -n '1s/.*://p')
        if ! grep -qis "^\s*listen.*:$called\b" "${conf%/*}"/*.conf; then
            case $called in ??73 | ???73 | "$previous")
                port=$called reason="$include names that port"
                return 0
                ;;
            esac
            echo "Warning: $include names port $called, but $conf does not." \
                "If that is this node's port, set listen in [fastagi], and restart Tally."
        fi
        [ "${previous:-4573}" != 4573 ] && has_freepbx || return 0
        reason="FreePBX needs port 4573"
    elif has_run; then
        return 0 # Dialplans already call this node.
    elif has_freepbx; then
        reason="FreePBX needs port 4573"
    elif listening 4573; then
        reason="$(program_on 4573) is listening on port 4573"
    else
        return 0
    fi
    # The ports just above 4573 are for replication and etcd.
    port=4673
    while listening "$port"; do port=$((port + 100)); done
}

# url_of_node: prints the URL of the first TCP address in [fastagi], or nothing if there are only UNIX sockets.
url_of_node() {
    addresses=$(values fastagi listen)
    echo "${addresses:-127.0.0.1:4573}" | sed 's/^0\.0\.0\.0:/127.0.0.1:/; s/^\[::\]:/[::1]:/; /^\//d; s|^|agi://|; q'
}

# move_node: puts $port into tally.conf, unless the administrator has chosen another port or specific addresses.
move_node() {
    addresses=$(values fastagi listen)
    if [ -z "$addresses" ]; then
        printf '\n[fastagi]\nlisten = 127.0.0.1:%s\n' "$port" >>"$conf"
    elif [ "$addresses" = 127.0.0.1:4573 ] || [ "$addresses" = 0.0.0.0:4573 ]; then
        sed -i --follow-symlinks "/^\s*listen\s*[=:][[:space:]>\"']*$addresses\b/Is/:4573/:$port/" "$conf"
    else
        ! echo "$addresses" | grep -q ':4573$' ||
            echo "Warning: $reason. Change that port to $port in $conf and $include, and restart Tally."
        return 0
    fi
    echo "Tally listens on port $port, because $reason. See listen in $conf."
}

# write_include URL: replaces the file atomically, because Asterisk may reload at any time.
write_include() {
    {
        URL=$1 awk '/^TALLY=/ { $0 = "TALLY=" ENVIRON["URL"] } { print }' "$share/extensions_tally.conf"
        echo "$checksum_label$(checksum "$share/extensions_tally.conf")"
    } >"$include.new"
    mv "$include.new" "$include"
}

# An administrator may have deleted the file, and dpkg respects that.
[ -f "$conf" ] || exit 0

# A first installation may find a tally.conf that was put there beforehand. A witness takes no calls.
if [ "$(settings "$conf")" = "$(settings "$share/tally.conf")" ] ||
    { [ ! -f "$include" ] && [ "$(values fastagi workers)" != 0 ]; }; then
    choose_port
    [ "$port" = 4573 ] || move_node
fi

if [ -f "$include" ]; then
    if grep -qxF "$checksum_label$(checksum "$include")" "$include" && [ "$(grep -c '^TALLY=' "$include")" -eq 1 ]; then
        write_include "$(url_in_include)"
    else
        echo "$include was edited, so it is kept. The current version is in $share."
    fi
elif url=$(url_of_node) && [ -n "$url" ]; then
    write_include "$url"
    dialplan=extensions.conf
    ! has_freepbx || dialplan=extensions_custom.conf
    echo "To call Tally at $url as \${TALLY}, add this line to the end of Asterisk's $dialplan:"
    echo "    #tryinclude $include"
else
    echo "$include was not created, because $conf has no TCP address to listen on."
fi
