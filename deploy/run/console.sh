# shellcheck shell=sh disable=SC2154
# Enables the first node's console on loopback, with a new token. Sourced by run.sh, whose variables it uses.

console_marker='# run.sh replaces the next two sections on each run. To configure the API yourself, set listen in another [api].'

# without_console FILE: prints a tally.conf without the sections that enable_console() has added to it.
without_console() {
    awk -v marker="$console_marker" '
        $0 == marker { ours = 1; next }
        ours == 1 && $0 == "[api]" { ours = 2; next }
        ours == 2 && $0 == "[token run.sh]" { ours = 3; next }
        /^[ \t]*([[#;]|$)/ { ours = 0 }
        !ours' "$1"
}

# has_api_settings FILE: true if a tally.conf has any setting in [api].
has_api_settings() {
    awk '/^[ \t]*\[/ { api = tolower($0) ~ /^[ \t]*\[[ \t]*api[ \t]*\]/; next }
        api && /^[ \t]*[^ \t\r#;]/ { found = 1 }
        END { exit !found }' "$1"
}

# console_port: prints the first port after the web display's that is neither in use nor set in a node's tally.conf.
console_port() {
    for candidate in $(seq $(($(web_port) + 1)) 65535); do
        for i in $every; do
            ! grep -q "^[^#;]*:$candidate\\b" "$(home "$i")/tally.conf" || continue 2
        done
        listening "$candidate" || { echo "$candidate"; return; }
    done
    return 1
}

# enable_console: sets console_url to an address that signs in, or else no_console to the reason why there is none.
# The secret is in the URL's fragment, which browsers do not send. It reaches no file and no command line.
# shellcheck disable=SC2034
enable_console() {
    conf=$(home 1)/tally.conf console_url=''
    { without_console "$conf" >"$conf.new" && mv "$conf.new" "$conf"; } || die "cannot write $conf"
    # The user's listener may be on a network, where a token with all rights would be unwelcome.
    if has_api_settings "$conf"; then
        no_console="tally.conf has your own settings in [api], so use their address and your token"
        return
    fi
    if ! api_port=$(console_port); then
        no_console="no port is free above $(web_port), so choose a lower --port"
        return
    fi
    token=$("$build/bin/tallyctl" --json token run.sh) || die "cannot generate a token"
    hash=${token#*\"hash\":\"} secret=${token#*\"secret\":\"}
    [ -z "$(tail -n 1 "$conf")" ] || echo >>"$conf"
    cat >>"$conf" <<CONF || die "cannot write $conf"
$console_marker
[api]
listen = 127.0.0.1:$api_port
[token run.sh]
hash = ${hash%%\"*}
count = *
read = *
write = *
history = *
correct = *
nodes = read
CONF
    console_url="http://127.0.0.1:$api_port/#token=${secret%%\"*}"
}
