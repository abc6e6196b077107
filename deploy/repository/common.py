"""What the other modules share: the repository's fixed names, messages, and running programs."""

import hashlib
import shutil
import subprocess
import sys
from pathlib import Path

# Maps the number of a Debian release, which package.sh appends to the version as +debNUMBER, to its suite.
SUITES = {"12": "bookworm", "13": "trixie"}
ARCHITECTURES = ("amd64", "arm64")
KEYRING = "tally.gpg"
PORTABLE_CHECKSUMS = "portable/SHA256SUMS.asc"


class PublishError(Exception):
    """A refusal or failure. The message names the cause and the remedy."""


def say(message: str) -> None:
    print(f"publish: {message}", file=sys.stderr)


def require_programs(packages: dict[str, str]) -> None:
    """Checks that programs are installed. `packages` maps each program to its Debian package."""
    missing = {program: package for program, package in packages.items() if not shutil.which(program)}
    if missing:
        raise PublishError(f"cannot find {' and '.join(missing)}; as root, run: "
                           f"apt install {' '.join(missing.values())}")


def run(*command: str | Path, failure: str, stdin: bytes = b"", cwd: Path | None = None) -> bytes:
    """Runs a program and returns its output. If it fails, raises `failure`, followed by the program's own message."""
    result = subprocess.run(command, input=stdin, capture_output=True, cwd=cwd, check=False)
    if result.returncode != 0:
        cause = result.stderr.decode(errors="replace").strip() or f"{command[0]} exited with {result.returncode}"
        raise PublishError(f"{failure}\n{cause}")
    return result.stdout


def sha256(path: Path) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
