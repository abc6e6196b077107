#!/bin/sh
# Checks the formatting of C files, or the syntax of shell scripts, including untracked ones.
#
#   sh tests/format.sh c|shell
set -eu

files=$(case $1 in
    c) git ls-files --cached --others --exclude-standard '*.c' '*.h' ;;
    shell) git ls-files --cached --others --exclude-standard '*.sh' ;;
    esac)
[ -n "$files" ] || { echo "format.sh: no files to check" >&2; exit 1; }
if [ "$1" = c ]; then
    echo "$files" | xargs -d '\n' clang-format --dry-run -Werror
else
    echo "$files" | while read -r file; do
        case $(head -n 1 "$file") in *bash) bash -n "$file" ;; *) sh -n "$file" ;; esac
    done
fi
