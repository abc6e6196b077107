"""Finds and checks the files that package.sh has built, and gives each its path in the repository."""

import gzip
import re
import zlib
from pathlib import Path
from typing import NamedTuple

from repository.common import ARCHITECTURES, SUITES, PublishError, run, say

PORTABLE_NAME = re.compile(r"tally-[0-9][0-9A-Za-z.+~_-]*\.(tar\.gz|rpm)")
RPM_MAGIC = b"\xed\xab\xee\xdb"


class Artifact(NamedTuple):
    source: Path
    path: str  # relative to the repository


def find_built(build: Path) -> list[Path]:
    """Returns the newest build for each target. package.sh has moved earlier ones to previous/."""
    patterns = [f"{suite}{suffix}/tally_*.deb" for suite in SUITES.values() for suffix in ("", "-*")]
    packages = [path for pattern in patterns for path in sorted(build.glob(pattern))]
    portable = sorted(path for path in build.glob("portable/*") if PORTABLE_NAME.fullmatch(path.name))
    without_release = sorted(build.glob("tally_*.deb"))
    if not packages and not portable:
        return without_release  # identify() refuses these, and explains why.
    for path in without_release:
        say(f"skipping {path}, which was built without --release")
    return packages + portable


def identify(source: Path) -> Artifact:
    """Reads the whole file, because a truncated one could not be replaced once it is published."""
    if not source.is_file():
        raise PublishError(f"{source} is not a file; name the packages themselves, or none to publish the newest")
    if source.suffix == ".deb":
        return Artifact(source, package_path(source))
    if PORTABLE_NAME.fullmatch(source.name):
        check_portable(source)
        return Artifact(source, f"portable/{source.name}")
    raise PublishError(f"{source} is not a file that package.sh builds; expected a .deb, tally-VERSION.tar.gz or "
                       "tally-VERSION.rpm")


def package_path(source: Path) -> str:
    """Derives the path from the package's control fields, so the file may have been renamed."""
    damaged = f"{source} is damaged or not a Debian package; build or copy it again"
    fields = run("dpkg-deb", "--show", "--showformat=${Package}\n${Version}\n${Architecture}", source.absolute(),
                 failure=damaged)
    name, version, architecture = fields.decode(errors="replace").split("\n")
    if name != "tally":
        raise PublishError(f"{source} is the package {name}, and this repository holds only tally; leave it out")
    release = re.fullmatch(r"[0-9A-Za-z.+~-]+\+deb([0-9]+)", version)
    if not release or release[1] not in SUITES:
        raise PublishError(f"{source} is for no suite: its version, {version}, does not end in "
                           f"{' or '.join(f'+deb{number}' for number in SUITES)}. Build it with "
                           f"sh deploy/package.sh {' or '.join(f'--release {suite}' for suite in SUITES.values())}")
    if architecture not in ARCHITECTURES:
        raise PublishError(f"{source} is for {architecture}, and this repository holds only "
                           f"{' and '.join(ARCHITECTURES)}; leave it out")
    run("dpkg-deb", "--fsys-tarfile", source.absolute(), failure=damaged)
    return f"pool/{SUITES[release[1]]}/tally_{version}_{architecture}.deb"


def check_portable(source: Path) -> None:
    """Decompresses an archive. Of an RPM, only the magic number can be checked without rpm."""
    content = source.read_bytes()
    try:
        intact = content.startswith(RPM_MAGIC) if source.suffix == ".rpm" else bool(gzip.decompress(content))
    except (gzip.BadGzipFile, EOFError, zlib.error):
        intact = False
    if not intact:
        raise PublishError(f"{source} is damaged; build or copy it again")
