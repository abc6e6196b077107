#!/bin/sh
# Installs Tally's module in the FreePBX of this machine, and connects it to the node. Run it as root. It is safe to run
# again, and never runs Apply Config.
#
#   setup.sh [--no-console | --console] [COUNTRY]
#       COUNTRY         your calling code, such as 49; needed unless tally.conf has one
#       --no-console    omit the console, and give the module's token only the rights for FreePBX's own pages
#       --console       undo that
#   setup.sh --remove     uninstall the module, and revoke its token
#   setup.sh --refresh    update the files of an enabled module, as each upgrade of Tally does
#
# Exit status: 0 success, 1 failure, 2 usage error. --refresh only warns of a failure.
set -eu
umask 022
PATH=$PATH:/usr/local/bin:/usr/local/sbin:/usr/sbin:/sbin

here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=deploy/ports.sh
. "$here/../ports.sh"
# shellcheck source=deploy/freepbx/node_conf.sh
. "$here/node_conf.sh"
secret_file=/etc/tally/freepbx.secret no_console_file=/etc/tally/freepbx.no-console

usage() { sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p}' "$0"; }
die() { printf 'setup.sh: %s\n' "$*" >&2; exit 1; }

# find_web_user: FreePBX gives this file to its web user. Its own settings are no source, because that user can change them.
find_web_user() {
    [ -f /etc/freepbx.conf ] || die "FreePBX is not installed here: /etc/freepbx.conf is missing"
    web_user=$(stat -c %U /etc/freepbx.conf)
    [ "$web_user" != root ] || web_user=asterisk
    [ "$(id -u "$web_user" 2>/dev/null || echo 0)" -ne 0 ] ||
        die "cannot tell which user runs FreePBX: make it the owner of /etc/freepbx.conf"
}

# as_web_user ARGUMENT...: runs module.sh. The web user can change FreePBX's code, so that code gets neither root's rights
# nor its terminal.
as_web_user() {
    output=$(mktemp) status=0
    (cd / && exec env -i PATH="$PATH" setsid runuser -u "$web_user" -- timeout -k 5 180 sh "$here/module.sh" "$@") \
        </dev/null >>"$output" 2>&1 || status=$?
    tr -d '\000-\010\013-\037' <"$output"
    rm -f "$output"
    [ "$status" -ne 124 ] || echo "FreePBX has not finished within three minutes."
    return "$status"
}

variant() { if [ -e "$no_console_file" ]; then echo no-console; else echo console; fi; }

# owns_token: true if the token `freepbx` is the module's. An administrator may have given another one that name.
owns_token() {
    [ -f "$secret_file" ] &&
        [ "$(setting 'token freepbx' hash)" = "$(tr -d '\n' <"$secret_file" | sha256sum | cut -d ' ' -f 1)" ]
}

set_listener() {
    [ -z "$(setting api listen)" ] || return 0
    port=4681
    while listening "$port" || grep -qs ":$port\b" /etc/tally/*.conf; do port=$((port + 100)); done
    set_setting api fallback-listen "127.0.0.1:$port"
}

# set_token: an existing token keeps its secret, and its rights unless an option changes the variant.
set_token() {
    if owns_token; then
        [ "${chosen:-$(variant)}" != "$(variant)" ] || return 0
        hash=$(setting 'token freepbx' hash)
        delete_section 'token freepbx'
    else
        token=$(tallyctl --json token freepbx)
        hash=$(echo "$token" | json_member hash)
        rm -f "$secret_file"
        (umask 077 && echo "$token" | json_member secret >"$secret_file")
    fi
    if [ "${chosen:-$(variant)}" = console ]; then
        rights='read = *\nwrite = *\nhistory = *\ncorrect = *' purpose='the rights that the console needs'
    else
        rights='read = minutes outbound prepaid toll-fraud\nwrite = toll-fraud\ncorrect = minutes'
        purpose='only the rights for locks, allowances and the status'
    fi
    printf '\n[token freepbx]\nhash = %s\n%b\nnodes = read\n' "$hash" "$rights" >>"$draft"
    note "gave the token freepbx $purpose; its secret is in $secret_file"
}

set_up() {
    find_web_user
    open_draft
    [ -n "$country" ] || is_set node country || die "give your country's calling code, as in: $0 49"
    [ -z "$(setting 'token freepbx' hash)" ] || owns_token ||
        die "$conf has a token freepbx whose secret is not in $secret_file. Rename or delete its section, and try again"
    [ -f /etc/tally/extensions_tally.conf ] || die "/etc/tally/extensions_tally.conf is missing. Run: ${here%/*}/configure.sh"
    as_web_user check "$conf" || die "nothing was changed"
    set_country "$country"
    set_listener
    set_token
    # The web user must not change the secret, by which --remove recognizes the token.
    chown "root:$(id -g "$web_user")" "$secret_file"
    chmod 640 "$secret_file"
    commit_draft
    case $chosen in
    console) rm -f "$no_console_file" ;;
    no-console) : >"$no_console_file" ;;
    esac
    reload_node || die "the node has not loaded $conf. Fix that, and run this command again"
    as_web_user is-installed ||
        echo "Copy /var/backups/tally and /etc/tally to another machine regularly: FreePBX's backups include neither."
    as_web_user install "$(variant)" || die "the module is not up to date. Fix that, and run this command again"
    echo "Now open Applications > Tally in FreePBX. To undo this, run: $0 --remove"
}

# remove: revokes the token even if FreePBX is broken or gone.
remove() {
    is_uninstalled=yes
    if [ -f /etc/freepbx.conf ]; then
        (find_web_user && as_web_user remove) || is_uninstalled=no
    fi
    open_draft
    if owns_token; then
        delete_section 'token freepbx'
        note "revoked the token freepbx"
        # Other tokens may rely on that listener.
        if is_set api listen || ! has_tokens; then delete_setting api fallback-listen; fi
    elif [ -n "$(setting 'token freepbx' hash)" ]; then
        echo "The token freepbx stays, because its secret is not in $secret_file. To revoke it, delete its section in $conf."
    fi
    commit_draft
    rm -f "$secret_file" "$no_console_file"
    reload_node || die "the node has not loaded $conf, and still accepts the token. Fix that, and run this command again"
    [ "$is_uninstalled" = yes ] || die "the module is still installed. Fix that, and run this command again"
    echo "The node keeps its data, its country and any nightly backup." \
        "extensions_custom.conf keeps the line that calls in progress need."
}

refresh() {
    [ -f "$secret_file" ] && [ -f /etc/freepbx.conf ] || return 0
    (find_web_user && as_web_user refresh "$(variant)") ||
        echo "Warning: Tally's FreePBX module was not updated, and stays as it was. Fix FreePBX, and run: $0 --refresh" >&2
}

action=set_up chosen='' country=''
for argument; do
    case $#:$argument in
    1:--remove | 1:--refresh) action=${argument#--} ;;
    *:--console | *:--no-console) chosen=${argument#--} ;;
    *:-h | *:--help) usage; exit 0 ;;
    *)
        if [ -n "$country" ] || ! echo "$argument" | grep -Eqx '\+?[1-9][0-9]{0,2}'; then
            echo "setup.sh: unexpected argument: $argument" >&2
            usage >&2
            exit 2
        fi
        country=${argument#+}
        ;;
    esac
done
[ "$(id -u)" -eq 0 ] || die "run this as root"
"$action"
