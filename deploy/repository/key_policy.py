"""Decides whether apt accepts a key's signatures, and until when. No I/O.

Debian 13 is stricter than Debian 12, and than gpg. Its apt verifies with sqv, under Sequoia's standard policy as
amended by /usr/share/apt/default-sequoia.config (apt 3.0). It warns a year before an algorithm's cutoff."""

from datetime import date, datetime, timezone

from repository.common import PublishError
from repository.key_listing import Key

RSA, DSA = (1, 3), 17
# The policy also allows Brainpool curves, but sqv is built with Nettle, which cannot verify them.
CURVES = ("ed25519", "nistp256", "nistp384", "nistp521")
ACCEPTED_HASHES = {8, 9, 10, 12, 14}  # SHA-256, SHA-384, SHA-512, SHA3-256 and SHA3-512
HASH_NAMES = {1: "MD5", 2: "SHA-1", 3: "RIPEMD-160", 11: "SHA-224"}
CREATE_KEY = "gpg --quick-generate-key 'NAME <ADDRESS>' ed25519 sign never"


def utc_date(time: int) -> date:
    return datetime.fromtimestamp(time, timezone.utc).date()


def algorithm_name(key: Key) -> str:
    if key.algorithm in RSA:
        return f"RSA with {key.bits} bits"
    return "DSA" if key.algorithm == DSA else key.curve or f"algorithm {key.algorithm}"


def cutoff(key: Key) -> date:
    """Returns the first day on which Debian 13 rejects the key's algorithm."""
    if key.algorithm in RSA and key.bits >= 2048:
        return date.max if key.bits >= 3072 else date(2030, 2, 1)
    return date.max if key.curve in CURVES else date.min


def weak_hash(hashes: list[int]) -> str | None:
    """Names the hash algorithm of a binding that Debian 13 rejects. One accepted signature is enough for it."""
    if not hashes or ACCEPTED_HASHES.intersection(hashes):
        return None
    return HASH_NAMES.get(hashes[0], f"hash algorithm {hashes[0]}")


def check(primary: Key, signing: Key, today: date) -> list[str]:
    """Raises PublishError if apt rejects the signatures of `signing`, which is `primary` or one of its subkeys.
    Otherwise returns warnings about the days on which it will."""
    warnings = []
    add_subkey = f"add a subkey: gpg --quick-add-key {primary.fingerprint} ed25519 sign never"
    for key in (primary,) if signing is primary else (primary, signing):
        name = f"{'key' if key is primary else 'subkey'} {key.fingerprint}"
        replace = f"create another key: {CREATE_KEY}" if key is primary else add_subkey
        if cutoff(key) <= today:
            raise PublishError(f"Debian 13 rejects {name}, because it uses {algorithm_name(key)}; {replace}")
        if weak := weak_hash(key.binding_hashes) or weak_hash(key.back_signature_hashes):
            # Setting the expiry renews a primary key's self-signatures, but not a subkey's back signature.
            renew = f"sign it again: gpg --cert-digest-algo SHA512 --quick-set-expire {key.fingerprint} never"
            raise PublishError(f"Debian 13 rejects {name}, because it is bound with {weak}; "
                               f"{renew if key is primary else add_subkey}")
        if cutoff(key) != date.max:
            warnings.append(f"Debian 13 rejects {name} from {cutoff(key)} on, because it uses {algorithm_name(key)}; "
                            "change the key before then")
        if key.expires:
            warnings.append(f"{name} expires on {utc_date(key.expires)}, and `apt update` then fails. Each machine has "
                            "its own copy of the key, and needs the index page's commands again after an extension")
    return warnings
