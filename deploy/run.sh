#!/bin/sh
# Installs what is missing, builds, starts one node on loopback, places one call to it and shows the
# dialogue. It then prints a link to the console and commands to try, and serves until Ctrl-C (or SIGTERM).
# The node stops when the script does. The next run continues counting where it left off.
# With --nodes it creates a demo cluster on this machine with tallyctl cluster: each node takes a call, and each caller
# hears a unique number.
#
#   sh deploy/run.sh [--nodes N] [--demo] [--port N] [--dir DIR] [--once] [--no-install] [--no-build]
#
#   --nodes N      number of nodes, 1 to 5 (1)
#   --demo         keep placing simulated calls that fill every page of the console. The demo has
#                  its own configuration and state, in DIR/demo
#   --port N       serve FastAGI on 127.0.0.1:N. The default is 4573; if that is taken or FreePBX is installed, it is
#                  the first free one of 4673, 4773 and so on. Each further node uses the next port. The nodes reach
#                  each other and etcd at 127.0.0.1, 127.0.0.2 and so on, on ports N + 5 to N + 8. The
#                  web display is on N + 16, if that is a valid port, and the console on the next free port
#   --dir DIR      where tally.conf and the state directory are (build/run), with --nodes in DIR/node-1 and so
#                  on, each with its log. tally.conf is created from deploy/tally.conf if missing, and then
#                  kept: change it as you like. Only listen in [fastagi] and [web] is rewritten on each run, and
#                  in a cluster name, peer-listen and endpoint in [etcd]. Unless [api] has settings of your
#                  own, two sections at the end enable the console, with a new token on each run
#   --once         exit after the first calls instead of serving
#   --no-install   install no packages, and fetch no etcd
#   --no-build     run the programs in build/bin as they are, without the build dependencies
# Exit code: 0 stopped by a signal and drained, 1 failure (see the message), 2 usage.
set -eu

usage() { sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p}' "$0"; }
say() { printf 'run: %s\n' "$*" >&2; }
die() { say "$@"; exit 1; }
bad_usage() { say "$1; see sh deploy/run.sh --help"; exit 2; }

root=$(cd "$(dirname "$0")/.." && pwd)
build=${TALLY_BUILD:-$root/build}
# shellcheck source=deploy/ports.sh
. "$root/deploy/ports.sh"
# shellcheck source=deploy/build_dir.sh
. "$root/deploy/build_dir.sh"
# shellcheck source=deploy/run/conf.sh
. "$root/deploy/run/conf.sh"
# shellcheck source=deploy/run/nodes.sh
. "$root/deploy/run/nodes.sh"
# shellcheck source=deploy/run/calls.sh
. "$root/deploy/run/calls.sh"
# shellcheck source=deploy/run/console.sh
. "$root/deploy/run/console.sh"
# shellcheck source=deploy/run/screen.sh
. "$root/deploy/run/screen.sh"
port=4573 port_given=no nodes=1 dir=$build/run once=no demo=no install=yes compile=yes
while [ $# -gt 0 ]; do
    case $1 in
    --port)
        case ${2:-} in '' | *[!0-9]* | ??????*) bad_usage "--port needs a number from 1 to 65535" ;; esac
        [ "$2" -ge 1 ] && [ "$2" -le 65535 ] || bad_usage "--port needs a number from 1 to 65535"
        port=$2 port_given=yes
        shift
        ;;
    --nodes)
        case ${2:-} in [1-5]) nodes=$2 ;; *) bad_usage "--nodes needs a number from 1 to 5" ;; esac
        shift
        ;;
    --dir)
        [ -n "${2:-}" ] || bad_usage "--dir needs a directory"
        case $2 in /*) dir=$2 ;; *) dir=$PWD/$2 ;; esac
        shift
        ;;
    --demo) demo=yes ;;
    --once) once=yes ;;
    --no-install) install=no ;;
    --no-build) compile=no ;;
    -h | --help) usage; exit 0 ;;
    *) bad_usage "unknown option $1" ;;
    esac
    shift
done
if [ "$demo" = yes ]; then
    [ "$once" = no ] || bad_usage "--demo keeps placing calls, so it cannot be combined with --once"
    dir=$dir/demo
fi

# bound SIGNAL COMMAND...: become the command, in a subshell: ( ) or &. If this script ends, however it does, the
# command is sent the signal. The kernel sends it when a parent dies, so the command must not start without one.
bound() {
    signal=$1
    shift
    exec setpriv --pdeathsig "$signal" sh -c '[ "$PPID" = "$0" ] && exec "$@"' $$ "$@"
}

every=$(seq "$nodes")
agi_port() { echo $((port + $1 - 1)); }
peer_port() { echo $((port + 5)); }
web_port() { echo $((port + 16)); }
home() { if [ "$nodes" -eq 1 ]; then echo "$dir"; else echo "$dir/node-$1"; fi; }
[ "$nodes" -eq 1 ] || [ "$port" -le 65520 ] || bad_usage "--port needs a number up to 65520"

# taken: the first port that is needed and taken; none: false.
taken() {
    for i in $every; do
        listening "$(agi_port "$i")" && agi_port "$i" && return
    done
    for need in $(web_port) $([ "$nodes" -eq 1 ] || seq "$(peer_port)" $(($(peer_port) + 3))); do
        listening "$need" && echo "$need" && return
    done
    return 1
}
if [ "$port_given" = no ] && has_freepbx; then
    port=4673
    say "FreePBX needs port 4573, so Tally uses another one"
fi
# The nodes of a script that was killed just now may still be ending.
tries=0
while busy=$(taken) && [ "$tries" -lt 20 ]; do
    tries=$((tries + 1))
    sleep 0.1
done
if [ -n "$busy" ]; then
    while [ "$port" -lt 65400 ] && taken >/dev/null; do port=$((port + 100)); done
    busy="port $busy is in use by $(program_on "$busy")"
    [ "$port_given" = no ] || die "$busy. Give Tally another port: sh deploy/run.sh --nodes $nodes --port $port"
    say "$busy, so Tally uses port $port"
fi

if [ "$install" = yes ] && [ "$compile" = yes ]; then
    sh "$root/deploy/setup.sh" || die "packages are missing; --no-install skips this check"
fi

if [ "$compile" = yes ]; then
    mkdir -p "$build"
    log=$build/run-build.log
    [ -f "$build/build.ninja" ] || adopt_build_dir "$build"
    say "building (the first build takes a few minutes)"
    # An existing build directory keeps its options. In a new one, the tests would need more packages, and -Werror would
    # stop at a newer compiler's warnings.
    # At a SIGTERM, ninja ends its compilers, too.
    if ! { { [ -f "$build/build.ninja" ] ||
        (cd "$root" && bound TERM cmake --preset release -B "$build" -DTALLY_TESTS=OFF -DTALLY_WERROR=OFF); } &&
        (bound TERM ninja -C "$build" tallyd tallyctl agicall); } >"$log" 2>&1 </dev/null; then
        tail -n 30 "$log" >&2
        die "the build failed; full log: $log"
    fi
fi
for program in tallyd tallyctl agicall; do
    [ -x "$build/bin/$program" ] || die "$build/bin/$program is missing: run without --no-build"
done

# find_etcd: true if tallyd will find the program.
find_etcd() {
    PATH=$PATH:$build/etcd-server/usr/bin
    command -v etcd >/dev/null || [ "$install" = no ] || TALLY_BUILD=$build sh "$root/deploy/setup.sh" --etcd || :
    command -v etcd >/dev/null
}

mkdir -p "$dir" || die "cannot create directory $dir"
# Everything that is started has the lock, too. What a killed script has started may still be ending.
exec 9>"$dir/in-use"
flock -w 5 9 || die "Tally is already running in $dir: stop it, or choose another directory with --dir"
etcd=yes
[ "$nodes" -eq 1 ] || find_etcd || { etcd=no && say "etcd is not installed (Debian package etcd-server)"; }

for i in $every; do
    make_conf "$i"
    # The cluster is made anew each time, since its ports and its number of nodes may be others. The counts stay.
    [ "$nodes" -eq 1 ] || for name in nodes admissions invitations etcd; do rm -rf "$(home "$i")/state/$name"; done
done
enable_console

trap 'stop 0' INT TERM
# A terminal that is closed.
trap 'stop 0' HUP

start_nodes

if [ "$nodes" -eq 1 ]; then
    call_node
else
    make_cluster
    call_cluster
fi
[ "$once" = no ] || stop 0

[ "$demo" = no ] || start_demo
# One write, so that the node's log lines cannot end up within the screen.
screen=$(print_screen)
printf '%s\n' "$screen"
supervise
