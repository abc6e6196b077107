"""Changes the repository's directory so that it works at every instant, also after a crash or a power loss."""

import fcntl
import os
import shutil
from pathlib import Path

from repository.artifacts import Artifact
from repository.common import KEYRING, PORTABLE_CHECKSUMS, PublishError, say, sha256

LOCK = ".publish.lock"
STAGING = ".publish.staging"


def commit_rank(path: str) -> int:
    """Orders files so that each appears after those that it refers to.

    Replacing InRelease switches apt from the old indexes to the new ones, so it is the last of the files that apt
    reads. The key and the page follow it: the old key verifies the new signatures, but the reverse need not hold."""
    if path in (KEYRING, "index.html"):
        return 4
    if path.endswith("/InRelease"):
        return 3
    if "/by-hash/" in path:
        return 1
    return 2 if path.startswith("dists/") or path == PORTABLE_CHECKSUMS else 0


def fsync(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


class Directory:
    """A context manager that locks the repository. New files go to `staging`, and commit() renames them into `root`.
    Nothing in `root` is ever deleted, so a client with an older InRelease still finds its indexes and packages."""

    def __init__(self, root: Path) -> None:
        self.root, self.staging = root, root / STAGING

    def __enter__(self) -> "Directory":
        self.root.mkdir(parents=True, exist_ok=True)
        names = set(os.listdir(self.root))
        if not names & {LOCK, KEYRING} and (foreign := names & {"index.html", "dists", "pool", "portable"}):
            raise PublishError(f"{self.root} is not a repository of Tally, and already has {min(foreign)}; "
                               f"name a directory of its own, such as {self.root / 'tally'}")
        self.lock = (self.root / LOCK).open("a")
        try:
            fcntl.flock(self.lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            say(f"waiting for another run that is publishing in {self.root}")
            fcntl.flock(self.lock, fcntl.LOCK_EX)
        if self.staging.exists():  # An earlier run was killed.
            shutil.rmtree(self.staging)
        self.staging.mkdir()
        return self

    def __exit__(self, *_: object) -> None:
        shutil.rmtree(self.staging, ignore_errors=True)
        self.lock.close()

    def read(self, path: str) -> bytes | None:
        """Returns the content of a published file, or None if it does not exist."""
        file = self.root / path
        return file.read_bytes() if file.exists() else None

    def stage(self, path: str, content: bytes) -> None:
        file = self.staging / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)

    def stage_artifacts(self, artifacts: list[Artifact], checksums: dict[str, str]) -> list[str]:
        """Stages the files that the repository lacks, and returns their paths. `checksums` are the published ones."""
        added: dict[str, Path] = {}
        for source, path in artifacts:
            checksum, published = sha256(source), self.root / path
            expected = checksums.get(path) or (sha256(published) if published.exists() else checksum)
            if checksum != expected:
                raise PublishError(f"{source} differs from the published {path}, which is never replaced. To get a new "
                                   "version, commit and build again. To publish without this file, name the others")
            if path in added and checksum != sha256(self.staging / path):
                raise PublishError(f"{added[path]} and {source} differ, but both would be {path}; name only one")
            if not published.exists():
                self.stage(path, source.read_bytes())
                added[path] = source
        return list(added)

    def commit(self) -> None:
        paths = [str(file.relative_to(self.staging)) for file in self.staging.rglob("*") if file.is_file()]
        for path in sorted(paths, key=lambda path: (commit_rank(path), path)):
            if self.read(path) != (self.staging / path).read_bytes():
                self.install(path)

    def install(self, path: str) -> None:
        staged, target = self.staging / path, self.root / path
        # If-Modified-Since and rsync compare whole seconds, and would miss a second change within one.
        if target.exists() and (earliest := int(target.stat().st_mtime) + 1) > staged.stat().st_mtime:
            os.utime(staged, (earliest, earliest))
        fsync(staged)
        target.parent.mkdir(parents=True, exist_ok=True)
        staged.replace(target)
        for parent in Path(path).parents:
            fsync(self.root / parent)
