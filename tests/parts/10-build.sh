#!/bin/sh
# everything builds with gcc and with clang, warnings being errors, and what is installed also not optimised; folders keep their order
. tests/parts/lib.sh

build release || :
build asan || : # by clang
step "debug build, with one more component" sh tests/component/add.sh "$TALLY_BUILD/component" || :
step "folders include only what is below them and no two files need each other" \
    /usr/bin/python3 -B tests/layers.py "$(build_folder release)" || :
