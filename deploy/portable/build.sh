# shellcheck shell=sh disable=SC2154 # package.sh sets top, build, install, version and changed.
# Builds the portable .tar.gz and .rpm. Sourced by package.sh.
#
# Each build installs into a directory of its own, /opt/tally/VERSION-RELEASE, and its programs name the loader and the
# libraries there. An upgrade switches the link /opt/tally/current, so no program ever starts with the libraries of
# another build. Outside /opt there are only the units, the user's definition, and links that lead through "current".

# owner_of FILE: prints the Debian package that installed FILE. dpkg may know it by its path before the /usr merge.
owner_of() {
    real=$(readlink -f "$1")
    { dpkg-query -S "$real" 2>/dev/null || dpkg-query -S "${real#/usr}"; } | sed -n '/^diversion /!s/: .*//p'
}

# bundle_libraries HOME: copies the libraries that the programs in HOME need, with their licenses and versions.
bundle_libraries() {
    bundled=$1/share/doc/tally/bundled
    mkdir -p "$1/lib" "$bundled"
    # Debian's copyright files refer to these texts.
    cp -RP /usr/share/common-licenses "$bundled/"
    printf 'library\tDebian package\tversion\tsource package\tsource version\n' >"$bundled/versions.tsv"
    needed=$(env -u LD_LIBRARY_PATH -u LD_PRELOAD ldd "$1"/bin/* "$1"/sbin/*)
    case $needed in *'not found'*) die "ldd cannot find a library: $needed" ;; esac
    # glibc loads libgcc_s on demand, when a thread exits early. Bundle the system's copy, not the compiler's.
    for library in $(printf '%s\n' "$needed" | sed -n 's|^\t.* => \(/[^ ]*\) .*|\1|p' | grep -v "/${loader##*/}\$" | sort -u) \
        "$loader" "$(dirname "$(readlink -f "$loader")")/libgcc_s.so.1"; do
        package=$(owner_of "$library")
        [ -n "$package" ] || die "$library belongs to no Debian package, so its license and version are unknown"
        ! readelf -d "$library" | grep -q '(RUNPATH)' || die "$library has a RUNPATH, so it would load the host's libraries"
        install -m 755 "$library" "$1/lib/"
        install -m 644 "/usr/share/doc/${package%:*}/copyright" "$bundled/${package%:*}.copyright"
        # shellcheck disable=SC2016 # dpkg-query expands these.
        dpkg-query -W -f "${library##*/}"'\t${Package}\t${Version}\t${source:Package}\t${source:Version}\n' "$package" \
            >>"$bundled/versions.tsv"
    done
}

# bundle_converters HOME: copies the gconv modules that imports use. They are part of glibc, like its loader.
bundle_converters() {
    gconv=$(dirname "$(dpkg-query -L "$(owner_of "$loader")" | grep '/gconv/CP1252\.so$')")
    mkdir -p "$1/lib/gconv"
    grep -o '{"[a-z0-9_-]*", "[A-Z0-9-]*"}' "$top/common/import/decode/encoding.c" | cut -d '"' -f 4 | sort -u |
        while read -r charset; do
            module=${charset%[LB]E}
            module=$(echo "$module" | sed 's/^ISO-/ISO/')
            install -m 755 "$gconv/$module.so" "$1/lib/gconv/" || exit
            echo "module $charset// INTERNAL $module 1"
        done >"$1/lib/gconv/gconv-modules" || die "a gconv module is missing from $gconv"
}

# stage_portable ROOT: installs the build beneath ROOT, with the files that both formats put in /usr.
stage_portable() {
    home=$1/opt/tally/$id
    DESTDIR=$1 cmake --install "$work" --prefix /opt/tally/current --strip >>"$log"
    mv "$1/opt/tally/current" "$home"
    install -m 755 "$top/deploy/portable/service.sh" "$home/share/tally/"
    install -m 644 "$top/LICENSE" "$home/share/doc/tally/"
    # The units are not links, because systemd reads them before /opt may be mounted.
    install -D -m 644 "$top/deploy/debian/tally.sysusers" "$1/usr/lib/sysusers.d/tally.conf"
    mv "$home/lib/systemd" "$1/usr/lib/"
    sed -i "/^FileDescriptorStoreMax=/r $top/deploy/portable/hand_over.conf" "$1"/usr/lib/systemd/system/*.service
    for path in $(cd "$home" && echo bin/* sbin/* share/man/*/* share/bash-completion/*/* share/doc/tally share/tally); do
        mkdir -p "$1/usr/${path%/*}"
        ln -s "/opt/tally/current/$path" "$1/usr/$path"
    done
    bundle_libraries "$home"
    bundle_converters "$home"
}

build_portable() {
    [ "$install" = no ] || sh "$top/deploy/setup.sh" --portable ||
        die "packages are missing; with --no-install they are not looked for"
    umask 022
    # The release is the time of the build, so that a rebuild of one commit with newer libraries is an upgrade.
    id=$version-$(date -u +%Y%m%d%H%M%S)
    name=tally-$id.$(uname -m) work=$build/portable/objects log=$build/portable/build.log
    loader=$(readelf -l /bin/sh | sed -n 's/.*interpreter: \(.*\)]$/\1/p')
    mkdir -p "$work"
    say "building (about a minute)"
    code=0
    {
        cmake -S "$top" -B "$work" -G Ninja -DTALLY_TESTS=OFF "-DTALLY_LOADER=/opt/tally/$id/lib/${loader##*/}" &&
            cmake --build "$work"
    } >"$log" 2>&1 </dev/null || code=$?
    built_or_die "$code" "$log"

    # rpmbuild cannot handle spaces in paths, which the build directory may have.
    scratch=$(mktemp -d)
    trap 'rm -rf "$scratch"' EXIT
    stage_portable "$scratch/$name"
    (cd "$scratch/$name" && find usr ! -type d -printf '/%p\n' | sort) >"$scratch/manifest"
    install -m 644 "$top/deploy/old_nodes.sh" "$scratch/"
    rpmbuild -bb --define "_topdir $scratch/rpm" --define "_rpmdir $scratch" --define "_rpmfilename $name.rpm" \
        --define "stage $scratch/$name" --define "manifest $scratch/manifest" --define "old_nodes $scratch/old_nodes.sh" \
        --define "tally_version ${id%-*}" --define "tally_release ${id##*-}" \
        "$top/deploy/portable/tally.spec" >>"$log" 2>&1 </dev/null || code=$?
    built_or_die "$code" "$log"
    install -m 755 "$top/deploy/portable/install.sh" "$scratch/$name/"
    install -m 644 "$top/deploy/portable/systemd_219.sed" "$scratch/$name/"
    cp "$scratch/manifest" "$scratch/old_nodes.sh" "$scratch/$name/"
    tar -C "$scratch" --sort=name --owner=root:0 --group=root:0 -czf "$scratch/$name.tar.gz" "$name"
    take "$scratch" "$build/portable" 'tally-*.rpm'
    take "$scratch" "$build/portable" 'tally-*.tar.gz'
}
