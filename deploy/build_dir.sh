# shellcheck shell=sh
# Sourced by the scripts that configure a build with the release preset.

# adopt_build_dir DIR: prepares a directory that was configured without the preset, as by a plain `cmake -B build`.
# CMake refuses to change its generator, and drops all options if the compiler changes. This keeps the other options.
adopt_build_dir() {
    cmake_cache=$1/CMakeCache.txt
    [ -f "$cmake_cache" ] || return 0
    if grep -q '^CMAKE_GENERATOR:.*=Ninja$' "$cmake_cache" && grep -q '^CMAKE_C_COMPILER:.*[=/]gcc$' "$cmake_cache"; then
        return 0
    fi
    echo "Switching $1 to Ninja and gcc. To build it yourself, run: cmake --build $1" >&2
    rm -rf "$1/CMakeFiles" "$1/Makefile"
    sed -i -E '/^(\/\/|CMAKE_(GENERATOR|MAKE_PROGRAM|C_COMPILER))/d' "$cmake_cache"
}
