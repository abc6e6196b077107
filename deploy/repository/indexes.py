"""Writes the signed indexes: those of apt, with apt-ftparchive, and the checksums of the portable files."""

import gzip
import re
from email.utils import parsedate_to_datetime
from pathlib import Path

from repository.artifacts import PORTABLE_NAME
from repository.common import ARCHITECTURES, PORTABLE_CHECKSUMS, SUITES, PublishError, run, sha256
from repository.directory import Directory
from repository.keys import Signer

APT_FTPARCHIVE = ("apt-ftparchive", "--no-md5", "--no-sha1", "--no-sha512")
GZIP_MAGIC = b"\x1f\x8b"


def field(stanza: str, name: str) -> str:
    found = re.search(rf"(?m)^{name}: (.*)", stanza)
    return found[1] if found else ""


def split_stanzas(index: bytes) -> dict[str, str]:
    """Maps the path of each package in a Packages index to its stanza."""
    return {field(stanza, "Filename"): stanza for stanza in index.decode(errors="replace").split("\n\n") if stanza}


def published_checksums(root: Path) -> dict[str, str]:
    """Maps the path of each package and portable file to its checksum in the indexes.

    by-hash/ keeps every earlier index, so the result includes the packages that have been withdrawn."""
    indexes = (file.read_bytes() for file in root.glob("dists/*/main/binary-*/by-hash/SHA256/*"))
    checksums = {path: field(stanza, "SHA256") for index in indexes if not index.startswith(GZIP_MAGIC)
                 for path, stanza in split_stanzas(index).items()}
    if (root / PORTABLE_CHECKSUMS).exists():
        lines = re.findall(r"(?m)^([0-9a-f]{64})  (.*)", (root / PORTABLE_CHECKSUMS).read_text(errors="replace"))
        checksums.update({f"portable/{name}": checksum for checksum, name in lines})
    return checksums


def scan_pool(top: Path) -> dict[str, str]:
    """Maps the path of each package in top/pool to its stanza."""
    if not (top / "pool").exists():
        return {}
    stanzas = split_stanzas(run(*APT_FTPARCHIVE, "packages", "pool", cwd=top,
                                failure=f"apt-ftparchive cannot index {top}/pool"))
    # apt-ftparchive skips a package that it cannot read, and still exits with 0.
    for file in top.glob("pool/*/*.deb"):
        if str(file.relative_to(top)) not in stanzas:
            raise PublishError(f"{file} is damaged or unreadable; restore or delete it")
    return stanzas


def require_current_date(directory: Directory, suite: str, release: bytes) -> None:
    """Refuses a Release file that is older than the published one, because apt would silently keep that one."""
    old, new = (field(text.decode(errors="replace"), "Date")
                for text in (directory.read(f"dists/{suite}/InRelease") or b"", release))
    try:
        older = parsedate_to_datetime(new) < parsedate_to_datetime(old)
    except (TypeError, ValueError):  # The published file is missing or damaged, and this run replaces it.
        return
    if older:
        raise PublishError(f"the published index is dated {old}, but this machine's clock says {new}, and apt ignores "
                           "an older index. Set the clock. If the published date is the wrong one, delete "
                           f"{directory.root}/dists/*/InRelease and publish again")


def stage_suite(directory: Directory, suite: str, stanzas: dict[str, str], signer: Signer) -> None:
    for architecture in ARCHITECTURES:
        index = "".join(f"{stanza}\n\n" for path, stanza in sorted(stanzas.items())
                        if path.startswith(f"pool/{suite}/") and field(stanza, "Architecture") == architecture).encode()
        directory.stage(f"dists/{suite}/main/binary-{architecture}/Packages", index)
        directory.stage(f"dists/{suite}/main/binary-{architecture}/Packages.gz", gzip.compress(index, mtime=0))
    # apt asks for confirmation if Origin, Label or Codename ever changes. Without Valid-Until, a repository keeps
    # working although nobody signs it again.
    fields = {"Origin": "Tally", "Label": "Tally", "Suite": suite, "Codename": suite, "Components": "main",
              "Architectures": " ".join(ARCHITECTURES)}
    release = run(*APT_FTPARCHIVE, "-oAPT::FTPArchive::DoByHash=true",
                  *(f"-oAPT::FTPArchive::Release::{name}={value}" for name, value in fields.items()),
                  "release", ".", cwd=directory.staging / "dists" / suite,
                  failure=f"apt-ftparchive cannot write the indexes of {suite}")
    require_current_date(directory, suite, release)
    # apt-ftparchive also exits with 0 if it cannot write the copies in by-hash/, as on a full disk.
    for index_file in (directory.staging / "dists" / suite).glob("main/*/Packages*"):
        copy = index_file.parent / "by-hash" / "SHA256" / sha256(index_file)
        if not copy.exists() or sha256(copy) != copy.name:
            raise PublishError(f"apt-ftparchive could not write {copy}; check the free space")
    directory.stage(f"dists/{suite}/InRelease", signer.clearsign(release))


def stage_indexes(directory: Directory, published: dict[str, str], signer: Signer) -> list[str]:
    """Indexes the published and the staged files, and returns their paths. `published` has the known checksums.

    Every suite gets an index for every architecture, even an empty one, so that `apt update` succeeds everywhere."""
    stanzas = scan_pool(directory.root) | scan_pool(directory.staging)
    portable = {f"portable/{file.name}": sha256(file) for top in (directory.root, directory.staging)
                for file in top.glob("portable/*") if PORTABLE_NAME.fullmatch(file.name)}
    checksums = {path: field(stanza, "SHA256") for path, stanza in stanzas.items()} | portable
    for path, checksum in checksums.items():
        if published.get(path, checksum) != checksum:
            raise PublishError(f"{directory.root / path} has changed since it was published, so it is not signed "
                               "again; restore or delete it")
    for suite in SUITES.values():
        stage_suite(directory, suite, stanzas, signer)
    if portable or (directory.root / PORTABLE_CHECKSUMS).exists():
        lines = "".join(f"{checksum}  {Path(path).name}\n" for path, checksum in sorted(portable.items()))
        directory.stage(PORTABLE_CHECKSUMS, signer.clearsign(lines.encode()))
    return sorted(checksums)
