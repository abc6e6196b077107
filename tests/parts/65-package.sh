#!/bin/sh
# the Debian package on a booted Debian 12 (put into build/debian by mmdebstrap); with --long on Debian 13 and ARM, and the container
# It mostly waits: it runs beside others that do.
. tests/parts/lib.sh
. deploy/debian/root.sh

build_package() {
    TALLY_BUILD=$packages sh deploy/package.sh --no-install && mv "$packages"/tally_*.deb "$deb"
}

# make_newer DEB NEWER: the same with a higher version and another tally.conf: as good as one that was built again, and
# sooner.
make_newer() {
    rm -rf "$packages/newer"
    dpkg-deb -R "$1" "$packages/newer" &&
        sed -i 's/^Version: .*/&+newer/' "$packages/newer/DEBIAN/control" &&
        echo '# newer' >>"$packages/newer/etc/tally/tally.conf" &&
        dpkg-deb --root-owner-group -b "$packages/newer" "$2"
}

# What an installed Debian has of what is used here, and dig. What the package needs is there already, since the machines
# that are booted from it reach no mirror.
bare=systemd,systemd-sysv,dbus,procps,nftables,bind9-dnsutils
# make_debian RELEASE FOLDER DEB OFFERED: a Debian to boot, for tests of that package. OFFERED are packages that tests install
# there.
make_debian() {
    [ "$(cat "$2/complete" 2>/dev/null)" != "$bare $4" ] || return 0
    make_root "$1" "$2" --variant=minbase \
        --include="$bare,$(dpkg-deb -f "$3" Depends | sed 's/([^)]*)//g; s/|[^,]*//g; s/ //g')" || return 1
    # shellcheck disable=SC2086
    [ -z "$4" ] || chroot "$2" apt-get install -y --no-install-recommends --download-only $4 </dev/null || return 1
    # Each machine has a name of its own.
    rm -f "$2/etc/hostname"
    echo '127.0.0.1 localhost' >"$2/etc/hosts"
    echo "$bare $4" >"$2/complete"
}

# test_machines NAME RELEASE FOLDER DEB NEWER OFFERED MODULE...: tests of a package on booted machines.
test_machines() {
    machines=$1 release=$2 debian=$3 tested=$4 tested_newer=$5 offered=$6
    shift 6
    log=$TALLY_LOGS/$PART-$machines-install.log
    if ! make_debian "$release" "$debian" "$tested" "$offered" >"$log" 2>&1; then
        skip "$PART: Debian $release cannot be had: $(grep -E '^(E|W):' "$log" | tail -n 1)"
        return
    fi
    TALLY_DEBIAN=$debian TALLY_DEB=$tested TALLY_NEWER_DEB=$tested_newer TALLY_TMP=$TALLY_LOGS/tmp \
        TALLY_JOBS=$(jobs_that_wait) python_tests "$machines" "$@"
}

# lint_in_root RELEASE: that release's lintian knows its rules.
lint_in_root() {
    root=$TALLY_BUILD/roots/$1
    in_root "$root" sh -c 'command -v lintian >/dev/null || apt-get install -y --no-install-recommends lintian' &&
        cp "$TALLY_BUILD/$1"/tally_*.deb "$root/srv/tally.deb" &&
        in_root "$root" lintian --allow-root --fail-on error /srv/tally.deb
}

# have_root RELEASE NAME: the folder in which package.sh builds. If there can be none, that is a skip, and false.
have_root() {
    log=$TALLY_LOGS/$PART-$2-root.log
    ! keep_root "$1" "$TALLY_BUILD/roots/$2" --variant=buildd >"$log" 2>&1 || return 0
    skip "$PART: Debian $1 cannot be had: $(grep -E '^(E|W):' "$log" | tail -n 1)"
    return 1
}

# test_release RELEASE: the package that package.sh builds for another release than this machine's.
test_release() {
    have_root "$1" "$1" || return 0
    rm -f "$TALLY_BUILD/$1"/tally_*.deb
    step "a package is built for $1" sh deploy/package.sh --release "$1" || return 0
    step "lintian of $1 finds no error" lint_in_root "$1" || :
    for_release=$(echo "$TALLY_BUILD/$1"/tally_*.deb)
    step "a newer package is made for $1" make_newer "$for_release" "$packages/$1-newer.deb" || return 0
    TALLY_LABEL="$1: " test_machines "machines-$1" "$1" "$TALLY_BUILD/debian-$1" "$for_release" "$packages/$1-newer.deb" \
        etcd-server test_cluster_page test_package test_restarts
    # Each of its machines runs the package of its own release.
    TALLY_OTHER_DEBIAN=$TALLY_BUILD/debian TALLY_OTHER_DEB=$deb TALLY_LABEL="$1 and bookworm: " test_machines \
        "machines-mixed" "$1" "$TALLY_BUILD/debian-$1" "$for_release" "$packages/$1-newer.deb" etcd-server test_cluster_page.Mixed
}

# test_arm64: the package for ARM, and a call on an emulated machine.
test_arm64() {
    have_root trixie trixie-arm64 || return 0
    arm=$TALLY_BUILD/trixie-arm64
    rm -f "$arm"/tally_*.deb
    step "a package is built for arm64" sh deploy/package.sh --release trixie --arch arm64 || return 0
    if ! command -v qemu-system-aarch64 >/dev/null || ! command -v cpio >/dev/null; then
        skip "$PART: there is no ARM machine: install qemu-system-arm and cpio"
        return
    fi
    step "a call is answered on an ARM machine" \
        sh tests/package/arm64.sh "$(echo "$arm"/tally_*.deb)" "$TALLY_BUILD/roots/trixie-arm64" "$TALLY_LOGS/arm64" || :
}

# keep_podman: it has its images, volumes and networks in the build folder from here on. It uses runc, if that is there, since
# crun refuses to run where control groups have both versions. The limits are those of this machine, which not everybody may
# raise.
keep_podman() {
    store=$TALLY_BUILD/podman files=$(awk '/^Max open files/ { print $5 }' /proc/self/limits)
    mkdir -p "$store/networks"
    printf '[storage]\ndriver = "%s"\ngraphroot = "%s"\nrunroot = "%s"\n' \
        "$(podman info --format '{{.Store.GraphDriverName}}')" "$store/images" "$store/run" >"$store/storage.conf"
    {
        printf '[containers]\ndefault_ulimits = ["nofile=%s:%s", "nproc=1024:1024"]\n' "$files" "$files"
        printf '[network]\nnetwork_config_dir = "%s"\n' "$store/networks"
        ! command -v runc >/dev/null || printf '[engine]\nruntime = "runc"\n'
    } >"$store/containers.conf"
    export CONTAINERS_STORAGE_CONF="$store/storage.conf" CONTAINERS_CONF="$store/containers.conf"
}

# make_base IMAGE: an image of a bare Debian, which stands in for that of a registry.
make_base() {
    slim=$TALLY_BUILD/roots/trixie-slim
    keep_root trixie "$slim" --variant=minbase || return 1
    tar -C "$slim" -c . | podman import - "$1" && podman run --rm --network none "$1" true
}

test_container() {
    if ! command -v podman >/dev/null; then
        skip "$PART: podman is not installed"
        return
    fi
    keep_podman
    log=$TALLY_LOGS/$PART-podman.log
    if ! make_base localhost/tally-test-base >"$log" 2>&1; then
        skip "$PART: podman runs no container here: $(tail -n 1 "$log")"
        return
    fi
    step "podman builds the container" podman build --network host --format docker \
        --build-arg BASE=localhost/tally-test-base -t localhost/tally-test -f deploy/container/Containerfile . || return 0
    step "and that of etcd" podman build --network host --format docker --target etcd \
        --build-arg BASE=localhost/tally-test-base -t localhost/tally-test-etcd -f deploy/container/Containerfile . || return 0
    TALLY_IMAGE=localhost/tally-test TALLY_ETCD_IMAGE=localhost/tally-test-etcd python_tests container test_container
}

packages=$TALLY_BUILD/package-tests
deb=$packages/tally.deb newer=$packages/tally-newer.deb
mkdir -p "$packages"
build release tallyd tallyctl agicall tally-agi || exit 0
step 'a package is built' build_package || exit 0
step 'a newer package is made' make_newer "$deb" "$newer" || exit 0
step 'lintian finds no error' lintian --fail-on error "$deb"

if [ "$(id -u)" -ne 0 ]; then
    skip "$PART: a machine of its own needs root"
    exit 0
fi
# What takes longest comes first.
test_machines machines bookworm "$TALLY_BUILD/debian" "$deb" "$newer" "etcd-server etcd-client" \
    test_static_cluster_docs test_cluster_page test_package test_restarts test_restarts_cluster test_multiple_instances test_display_recipes test_install
[ "$TALLY_LONG" = 1 ] || exit 0
test_release trixie
test_container
test_arm64
