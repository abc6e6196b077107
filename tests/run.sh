#!/bin/sh
# Installs missing packages, builds Tally and runs its tests. See tests/README.md.
#
#   sh tests/run.sh                 the quick tier: about 5 minutes, and needs no root (also: --quick)
#   sh tests/run.sh --all           the full suite: about an hour, as root
#   sh tests/run.sh --long          the full suite with fresh seeds, fuzzing, latency bounds and other platforms: hours
#   sh tests/run.sh --rest          what --all adds to the quick tier; the summary includes the preceding quick run
#   sh tests/run.sh --ci            CI's share of --rest
#   sh tests/run.sh --only PART     one part of the full suite; may be repeated, and combined with --long
#   sh tests/run.sh --list          list the parts
#
#   --no-install    do not install or download packages
#   --strict        count a skipped test as a failure
#
# The last line is "N passed, N failed", followed by ", N skipped" if any were. Logs are in build/test-results.
# Exit status: 0 if no test failed, 1 otherwise, 2 for a usage error.
set -eu
umask 022

usage() { sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p}' tests/run.sh; }
die() { printf 'tests: %s\n' "$*" >&2; exit 2; }
list() { sed -n 's/^part_\([a-z]*\)() { # /\1 /p' tests/parts.sh | while read -r name title; do
    printf '%-12s %s\n' "$name" "$title"
done; }

cd "$(dirname "$0")/.."
tier='' only='' install=yes strict=''
while [ $# -gt 0 ]; do
    case $1 in
    --quick | --all | --long | --rest | --ci)
        [ -z "$tier" ] || die "--$tier and $1 cannot be combined"
        tier=${1#--}
        ;;
    --only)
        [ $# -ge 2 ] || die "--only needs the name of a part; see --list"
        shift
        list | cut -d ' ' -f 1 | grep -qxF -- "$1" || die "unknown part $1; see --list"
        only="$only $1"
        ;;
    --list) list; exit 0 ;;
    --no-install) install=no ;;
    --strict) strict=--strict ;;
    -h | --help) usage; exit 0 ;;
    *) die "unknown option $1; see --help" ;;
    esac
    shift
done
case $tier${only:+ only} in
'') tier=quick ;;
' only') tier=all ;;
'quick only' | 'rest only' | 'ci only') die "--$tier and --only cannot be combined" ;;
esac

TALLY_BUILD=$(realpath -ms "${TALLY_BUILD:-build}")
TALLY_RESULTS=$TALLY_BUILD/test-results TALLY_LONG=0 TALLY_TIER=$tier packages=--tests
case $tier in
quick) packages=--quick ;;
ci) tier=rest ;;
long) packages=--long TALLY_LONG=1 ;;
esac
export TALLY_BUILD TALLY_RESULTS TALLY_LONG TALLY_TIER
# Without cached bytecode, every pytest worker would compile all tests again.
unset PYTHONDONTWRITEBYTECODE

begun=$(date +%s)
[ "$tier" = rest ] || rm -rf "$TALLY_RESULTS"
mkdir -p "$TALLY_RESULTS"
# --rest keeps only the quick tier's results. Those of an earlier --rest would keep its builds from being repeated.
find "$TALLY_RESULTS" -type f ! -name 'quick-*' ! -name 'build-release.*' ! -name runner.failed -delete
if [ "$install" = yes ] && ! sh deploy/setup.sh "$packages"; then
    printf 'Cannot install the packages that the tests need.\n0 passed, 1 failed\n'
    exit 1
fi

trap 'echo "tests: interrupted" >&2; wait; exit 130' INT TERM
case $tier${only:+ only} in
quick) targets=quick ;;
all) targets='quick rest' ;;
rest) targets=rest ;;
long) targets="quick $(list | cut -d ' ' -f 1)" ;;
*) targets=$only ;;
esac
# shellcheck disable=SC2086 # $targets is a list of words.
sh tests/parts.sh $targets </dev/null ||
    echo "tests/parts.sh exited with status $?" >"$TALLY_RESULTS/runner.failed"

printf '\nElapsed time: %s s\n' "$(($(date +%s) - begun))"
if [ "$tier" = quick ]; then
    cat <<'END'
Not run: formatting and lint, sanitizers, the fuzz corpus, the slowest unit tests, most simulator seeds and the mutants,
most server and cluster tests, etcd, browsers, the benchmark, Asterisk, Prometheus and the Debian package.
To run those too, as root: sh tests/run.sh --all
END
elif [ "$TALLY_TIER" = ci ]; then
    echo 'Not run: the tests under "What CI leaves out" in tests/README.md. To run those too: sh tests/run.sh --all'
fi
exec /usr/bin/python3 tests/summary.py $strict "$TALLY_RESULTS"
