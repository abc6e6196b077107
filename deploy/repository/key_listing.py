"""Parses the keys that `gpg --with-colons` lists. No I/O. Source: doc/DETAILS of GnuPG."""

from dataclasses import dataclass, field
from urllib.parse import unquote_to_bytes

# These options add the signatures of each key, and the signatures that are embedded in those (subpacket 32).
WITH_SIGNATURES = ("--with-sig-list", "--list-options", "show-sig-subpackets=32")
SELF_SIGNATURE_CLASSES = ("10", "11", "12", "13", "18", "1f")


@dataclass
class Key:
    """A primary key or a subkey. Algorithms have their OpenPGP numbers, and times are seconds since the epoch."""
    algorithm: int
    bits: int
    curve: str
    created: int
    expires: int | None
    revoked: bool
    can_sign: bool
    has_secret: bool
    fingerprint: str = ""
    # The hash algorithms of the signatures that bind this key, and of a subkey's signatures on its primary key.
    binding_hashes: list[int] = field(default_factory=list)
    back_signature_hashes: list[int] = field(default_factory=list)


def parse(listing: bytes) -> list[list[Key]]:
    """Returns a list for each certificate: the primary key, followed by its subkeys."""
    certificates: list[list[Key]] = []
    revoked_user_id = False
    for line in listing.decode(errors="replace").split("\n"):
        # The first element makes the indexes equal the field numbers in doc/DETAILS.
        fields = ["", *line.split(":"), *[""] * 17]
        kind = fields[1]
        if kind in ("pub", "sec"):
            certificates.append([])
        if kind in ("pub", "sec", "sub", "ssb"):
            key = Key(algorithm=int(fields[4]), bits=int(fields[3]), curve=fields[17], created=int(fields[6]),
                      expires=int(fields[7]) if fields[7] else None, revoked=fields[2] == "r",
                      can_sign="s" in fields[12], has_secret=fields[15] not in ("", "#"))
            certificates[-1].append(key)
            revoked_user_id = False
        elif kind == "fpr":
            key.fingerprint = key.fingerprint or fields[10]
        elif kind == "uid":
            revoked_user_id = fields[2] == "r"
        elif kind == "sig" and fields[11][:2] in SELF_SIGNATURE_CLASSES and not revoked_user_id:
            key.binding_hashes.append(int(fields[16]))
        elif kind == "spk" and fields[2] == "32":
            # A signature packet begins with its version, class, key algorithm and hash algorithm.
            key.back_signature_hashes.append(unquote_to_bytes(fields[5])[3])
    return certificates
