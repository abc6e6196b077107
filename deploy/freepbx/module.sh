#!/bin/sh
# The part of setup.sh that runs FreePBX's code or writes its files. It runs as FreePBX's web user.
#
#   module.sh check CONF         fail unless FreePBX starts, and this user may write its files and read CONF
#   module.sh is-installed       succeed if FreePBX has the module, even a disabled one
#   module.sh install VARIANT    install or update the module, and enable it; VARIANT is console or no-console
#   module.sh refresh VARIANT    update the module if it is enabled
#   module.sh remove
set -eu
umask 022

here=$(dirname "$0")
fail() { printf '%s\n' "$@" >&2; exit 1; }

reported() { printf '%s\n' "$report" | sed -n "s/^$1=//p"; }

# inspect: sets $state to enabled, disabled or absent.
inspect() { report=$(php "$here/inspect.php" 2>&1) && state=$(reported state) && [ -n "$state" ]; }

has_include() { php "$here/inspect.php" has-include >/dev/null 2>&1; }

check_backup_jobs() {
    php "$here/inspect.php" backup-jobs ||
        echo "Warning: FreePBX's backup jobs could not be read. Check that each includes the module Tally."
}

add_include() {
    line='#tryinclude /etc/tally/extensions_tally.conf'
    printf '\n; Calls in progress need this file of Tally, even while its module is disabled.\n%s\n' "$line" >>"$custom"
    echo "$custom: added the line \"$line\"."
}

# stage VARIANT: prepares the new files in $new. They are a copy, because FreePBX owns and may delete a module's files.
stage() {
    rm -rf "$new" "$old"
    mkdir -p "$modules/_cache"
    cp -R "$here/tally" "$new"
    if [ "$1" = no-console ]; then
        rm -r "$new/console" "$new/page.tallyconsole.php"
        sed -i '/<tallyconsole /d' "$new/module.xml"
    fi
}

register() {
    log=$(fwconsole --no-interaction ma install tally 2>&1) || return 1
    [ "$state" != disabled ] || log=$(fwconsole --no-interaction ma enable tally 2>&1) || return 1
    inspect || { log=$report; return 1; }
    log="$log$report"
    [ "$state" = enabled ] && [ "$(reported loads)" = yes ]
}

# replace VARIANT: if FreePBX fails, the old files return. Their version is the same, so the module stays enabled.
replace() {
    stage "$1"
    if [ "$state" = enabled ] && diff -r "$new" "$current" >/dev/null 2>&1; then
        rm -r "$new"
        echo "FreePBX: the module Tally is up to date."
        return
    fi
    previous=$state
    trap 'if [ -d "$old" ]; then rm -rf "$current"; mv "$old" "$current"; fi' EXIT
    trap 'exit 1' HUP INT TERM
    [ ! -e "$current" ] || mv "$current" "$old"
    mv "$new" "$current"
    register || fail "FreePBX has not accepted the module:" "$log"
    trap - EXIT
    rm -rf "$old"
    if [ "$previous" = enabled ]; then
        echo "FreePBX: updated the module Tally. Click Apply Config when it suits you."
    else
        echo "FreePBX: installed the module Tally in $current."
    fi
}

inspect || fail "FreePBX does not start for the user $(id -un):" "$report"
modules=$(reported modules) custom=$(reported asterisk)/extensions_custom.conf
current=$modules/tally new=$modules/_cache/tally.new old=$modules/_cache/tally.old

case $1 in
check)
    [ -w "$modules" ] || fail "The user $(id -un) may not write $modules. Run: fwconsole chown"
    [ -w "$custom" ] || [ ! -e "$custom" ] || has_include ||
        fail "The user $(id -un) may not write $custom. Run: fwconsole chown"
    [ -r "$2" ] || fail "The user $(id -un) may not read $2, in which the module finds the node."
    ;;
is-installed) [ "$state" != absent ] ;;
install)
    has_include || add_include
    replace "$2"
    check_backup_jobs
    ;;
refresh)
    case $state in
    enabled)
        replace "$2"
        check_backup_jobs
        ;;
    disabled) echo "FreePBX: the module Tally is disabled, so it is not updated. To do both, run: $here/setup.sh" ;;
    esac
    ;;
remove)
    if [ "$state" != absent ]; then
        log=$(fwconsole --no-interaction ma uninstall tally 2>&1) || :
        inspect || fail "FreePBX no longer starts:" "$report"
        [ "$state" = absent ] || fail "FreePBX has not uninstalled the module:" "$log"
        printf '%s\n' "$log" | grep -i '^Warning: \|failed\|: added ' || :
        echo "FreePBX: uninstalled the module Tally, and deleted its settings. Click Apply Config, which ends its rules."
    fi
    rm -rf "$current" "$new" "$old"
    ;;
esac
