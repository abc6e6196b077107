#!/bin/sh
# Runs a command, and fails if it or any process it started wrote a sanitizer report.
#
#   sh tests/sanitize.sh COMMAND...
#
# Exit statuses are not enough: Criterion passes a test that leaks, and nobody reads the status of a killed server.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
reports=$(mktemp -d /tmp/tally-sanitizer.XXXXXX)
trap 'rm -rf "$reports"' EXIT
trap 'exit 130' INT TERM
# Some tests switch to another user.
chmod 1777 "$reports"
export ASAN_OPTIONS="log_path=$reports/asan:detect_stack_use_after_return=1"
export UBSAN_OPTIONS="log_path=$reports/ubsan:print_stacktrace=1"
export TSAN_OPTIONS="log_path=$reports/tsan:second_deadlock_stack=1:suppressions=$reports/.tsan.supp"
export LSAN_OPTIONS="suppressions=$reports/.lsan.supp:print_suppressions=0"
install -m 644 "$here/tsan.supp" "$reports/.tsan.supp"
install -m 644 "$here/lsan.supp" "$reports/.lsan.supp"

status=0
"$@" || status=$?
for report in "$reports"/*; do
    [ -s "$report" ] || continue
    echo "Sanitizer report ${report##*/}:"
    head -n 60 "$report"
    status=1
done
grep -hs ^SUMMARY "$reports"/* | sort | uniq -c
exit "$status"
