#!/bin/sh
# Builds the Debian package: build/tally_VERSION_ARCH.deb.
#
#   sh deploy/package.sh [--release NAME [--arch arm64]] [--no-install]
#   sh deploy/package.sh --portable [--no-install]
#
#   --portable      build for other distributions instead, with this machine's libraries bundled:
#                   build/portable/tally-VERSION-TIME.ARCH.tar.gz and .rpm
#   --release NAME  build for Debian 12 (bookworm) or 13 (trixie), on either: build/NAME/tally_VERSION_ARCH.deb. This needs
#                   root. The first run puts a Debian of that release into build/roots/NAME, which later runs use again
#   --arch arm64    with --release, build for 64-bit ARM machines, by a cross compiler:
#                   build/NAME-arm64/tally_VERSION_arm64.deb
#   --no-install    look for no packages
# VERSION is the version in CMakeLists.txt followed by the commit's time, count and hash, so that a package from a later
# commit sorts higher. --release appends +deb12 or +deb13. Earlier packages are moved to previous/, beside the new one.
# deploy/publish.py puts the results of --release and --portable into an APT repository.
# Exit code: 0 built (its last line names the file), 1 something failed (it says what), 2 usage.
set -eu

usage() { sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p}' "$0"; }
say() { printf 'package: %s\n' "$*" >&2; }
die() { say "$@"; exit 1; }
bad_usage() { say "$1; sh deploy/package.sh --help tells the options"; exit 2; }

top=$(cd "$(dirname "$0")/.." && pwd)
build=${TALLY_BUILD:-$top/build}
install=yes release='' arch='' portable=no
while [ $# -gt 0 ]; do
    case $1 in
    --release)
        case ${2:-} in bookworm | trixie) release=$2 ;; *) bad_usage "--release needs bookworm or trixie" ;; esac
        shift
        ;;
    --arch)
        [ "${2:-}" = arm64 ] || bad_usage "--arch needs arm64"
        arch=$2
        shift
        ;;
    --portable) portable=yes ;;
    --no-install) install=no ;;
    -h | --help) usage; exit 0 ;;
    *) bad_usage "unknown option $1" ;;
    esac
    shift
done
[ -z "$arch" ] || [ -n "$release" ] || bad_usage "--arch needs --release, too"
[ "$portable" = no ] || [ -z "$release" ] || bad_usage "--portable cannot be combined with --release"

# What the package is built from.
sources='CMakeLists.txt common replica server deploy README.md'

# find_version: set $version, and $changed to the time of the last change in seconds since the epoch.
# Time comes first, because a shallow clone cannot count commits. It is the latest time in the history, so that a commit
# made with a slow clock cannot lower it. The count orders commits that share a time, as rebased ones do.
find_version() {
    version=$(sed -n 's/^project(tally VERSION \([0-9.]*\) .*/\1/p' "$top/CMakeLists.txt")
    [ -n "$version" ] || die "cannot find the version in $top/CMakeLists.txt"
    if [ -e "$top/.git" ] && times=$(git -C "$top" log --no-show-signature --format=%ct); then
        commit=.$(git -C "$top" rev-list --count HEAD).g$(git -C "$top" rev-parse HEAD | cut -c 1-7)
    else
        # `git archive` gives every file the commit's time.
        say "no git history is available, so the version uses the time of the newest source file"
        # shellcheck disable=SC2086
        times=$(cd "$top" && find $sources -name __pycache__ -prune -o -type f -printf '%Ts\n') commit=''
    fi
    changed=$(printf '%s\n' "$times" | sort -n | tail -n 1)
    version=$version+$(date -u -d "@$changed" +%Y%m%d%H%M%S)$commit
}

# write_changelog TREE VERSION DISTRIBUTION: dpkg-buildpackage takes the package's version and date from this file.
write_changelog() {
    printf 'tally (%s) %s; urgency=medium\n\n  * %s\n\n -- %s  %s\n' "$2" "$3" \
        'See upgrades.md for the steps of an upgrade.' "$(sed -n 's/^Maintainer: //p' "$1/debian/control")" \
        "$(date -u -R -d "@$changed")" >"$1/debian/changelog"
}

# copy_tree DIR: copy the sources into the layout that dpkg-buildpackage expects. It writes its results beside DIR.
copy_tree() {
    rm -rf "${1%/*}"
    mkdir -p "$1"
    for part in $sources; do
        cp -R "$top/$part" "$1/" || die "cannot copy $part to $1"
    done
    mv "$1/deploy/debian" "$1/debian"
    write_changelog "$1" "$version" bookworm
}

# built_or_die CODE LOG: go on only if the build ended well.
built_or_die() {
    [ "$1" -eq 0 ] && return
    tail -n 30 "$2" >&2
    die "the build failed; all of it: $2"
}

# take FROM TO PATTERN: move the new package to TO and print its path. Earlier packages are kept for a rollback, but moved
# aside so that TO/PATTERN matches only the new one.
take() {
    mkdir -p "$2"
    for file in "$2"/$3; do
        [ ! -e "$file" ] || { mkdir -p "$2/previous" && mv "$file" "$2/previous/"; }
    done
    for file in "$1"/$3; do
        mv "$file" "$2/" && printf '%s\n' "$2/${file##*/}"
    done
}

build_here() {
    [ "$install" = no ] || sh "$top/deploy/setup.sh" --package ||
        die "packages are missing; with --no-install they are not looked for"
    copy_tree "$build/package/tally"
    say "building (about a minute)"
    code=0
    # Without its own check (-d), which asks for a C++ compiler, too.
    (cd "$build/package/tally" && dpkg-buildpackage -d -b -us -uc) >"$build/package/build.log" 2>&1 </dev/null || code=$?
    built_or_die "$code" "$build/package/build.log"
    take "$build/package" "$build" 'tally_*.deb'
}

# install_needs ROOT: what debian/control names, and the cross compiler.
install_needs() {
    if [ -n "$arch" ]; then
        in_root "$1" dpkg --add-architecture "$arch"
        in_root "$1" apt-get update
        in_root "$1" apt-get install -y --no-install-recommends gcc-aarch64-linux-gnu libc6-dev-arm64-cross dpkg-cross || return
    fi
    needs="apt-get build-dep -y --no-install-recommends ${arch:+-a $arch} /srv/package/tally"
    # The lists of packages of a root that was kept may be old.
    # shellcheck disable=SC2086
    in_root "$1" $needs || { in_root "$1" apt-get update && in_root "$1" $needs; }
}

build_in_root() {
    . "$top/deploy/debian/root.sh"
    # Libraries of two architectures do not all fit beside each other.
    name=$release${arch:+-$arch}
    root=$build/roots/$name log=$build/roots/$name.log
    [ "$(id -u)" -eq 0 ] || die "--release needs root"
    mkdir -p "$build/roots"
    : >"$log"
    if [ ! -e "$root/complete" ]; then
        [ "$install" = yes ] || die "there is no Debian in $root; without --no-install it is made"
        command -v mmdebstrap >/dev/null || die "mmdebstrap is missing; run: apt-get install mmdebstrap"
        say "putting a Debian into $root (some minutes, once)"
        keep_root "$release" "$root" --variant=buildd >>"$log" 2>&1 ||
            die "mmdebstrap failed: $(grep -E '^[EW]:' "$log" | tail -n 1); all of it: $log"
    fi
    tree=$root/srv/package/tally
    copy_tree "$tree"
    if [ "$install" = yes ]; then
        install_needs "$root" >>"$log" 2>&1 || die "what building needs cannot be installed in $root: see $log"
    fi
    # A newer release has the higher version, so that its package replaces the old one after an upgrade of Debian.
    number=$(sed -n 's/^VERSION_ID="\(.*\)"/\1/p' "$root/etc/os-release")
    write_changelog "$tree" "$version+deb$number" "$release"
    say "building for $name (about a minute)"
    code=0
    in_root "$root" sh -c "cd /srv/package/tally && dpkg-buildpackage ${arch:+-a $arch} -b -us -uc" >>"$log" 2>&1 || code=$?
    built_or_die "$code" "$log"
    take "$root/srv/package" "$build/$name" 'tally_*.deb'
}

find_version
if [ "$portable" = yes ]; then
    # shellcheck source=deploy/portable/build.sh
    . "$top/deploy/portable/build.sh"
    build_portable
elif [ -n "$release" ]; then
    build_in_root
else
    build_here
fi
