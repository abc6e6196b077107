"""Signs with the user's GnuPG keys. Private keys and passphrases stay with gpg and its agent."""

import os
import time

from repository import key_listing, key_policy
from repository.common import PublishError, run, say
from repository.key_listing import Key

# These options override those in a gpg.conf that would change the output.
GPG = ("gpg", "--no-armor", "--no-comments", "--no-emit-version")
EXPORT = (*GPG, "--batch", "--export-options", "export-minimal,no-export-attributes", "--export")


def list_keyring(keyring: bytes) -> dict[str, Key]:
    """Maps fingerprints to the keys and subkeys of exported public keys, as a client sees them."""
    listing = run(*GPG, "--batch", "--with-colons", *key_listing.WITH_SIGNATURES, "--show-keys", stdin=keyring,
                  failure="gpg cannot read the repository's public key; if tally.gpg is damaged, add --replace-key")
    return {key.fingerprint: key for certificate in key_listing.parse(listing) for key in certificate}


def obstacle(key: Key, primary: Key) -> str | None:
    """Returns the reason why a key or subkey cannot sign now, with a remedy."""
    if key.revoked or primary.revoked:
        return "has been revoked; name another key"
    for part in (primary, key):
        if part.expires and part.expires <= time.time():
            subkey = "" if part is primary else f" {part.fingerprint}"
            return (f"expired on {key_policy.utc_date(part.expires)}; extend it: "
                    f"gpg --quick-set-expire {primary.fingerprint} never{subkey}")
    if not key.can_sign:
        return f"is not a signing key; add a subkey: gpg --quick-add-key {primary.fingerprint} ed25519 sign never"
    return None if key.has_secret else "has no private key on this machine; import it, or name another key"


def select(name: str) -> tuple[str, str]:
    """Returns the fingerprints of the primary key that `name` selects, and of its key or subkey that is to sign.
    Like gpg, this prefers the newest usable subkey, unless the name ends in an exclamation mark."""
    if "PRIVATE KEY" in name:  # The messages below would print it.
        raise PublishError("--key takes a key's name, not its content; run `gpg --import`, and name its fingerprint")
    listing = run(*GPG, "--batch", "--with-colons", "--list-secret-keys", "--", name,
                  failure=f"gpg has no private key for {name!r}. `gpg --list-secret-keys` lists this user's keys, "
                          f"and this creates one: {key_policy.CREATE_KEY}")
    certificates = key_listing.parse(listing)
    if len(certificates) != 1:
        raise PublishError(f"{name!r} matches {len(certificates)} private keys; name one by its fingerprint: "
                           + ", ".join(certificate[0].fingerprint for certificate in certificates))
    primary = certificates[0][0]
    exact = name.removesuffix("!").replace(" ", "").upper().removeprefix("0X")
    candidates = [key for key in certificates[0] if name.endswith("!") and key.fingerprint.endswith(exact)]
    key = max(reversed(candidates or certificates[0]),
              key=lambda key: (not obstacle(key, primary), key.can_sign, key is not primary, key.created))
    if reason := obstacle(key, primary):
        raise PublishError(f"{'key' if key is primary else 'subkey'} {key.fingerprint} {reason}")
    return primary.fingerprint, key.fingerprint


class Signer:
    """Signs with all named keys. Creating it refuses keys that apt would reject, and warns of those that expire."""

    def __init__(self, names: list[str]) -> None:
        selected = sorted({select(name) for name in names})
        self.fingerprints = sorted({primary for primary, _ in selected})
        self.signing = [signing for _, signing in selected]
        self.keyring = run(*EXPORT, *self.fingerprints, failure="gpg cannot export the public key")
        self.armored = run(*EXPORT, "--armor", *self.fingerprints, failure="gpg cannot export the public key").decode()
        public, today = list_keyring(self.keyring), key_policy.utc_date(int(time.time()))
        warnings = [warning for primary, signing in selected
                    for warning in key_policy.check(public[primary], public[signing], today)]
        for warning in dict.fromkeys(warnings):
            say(f"warning: {warning}")
        # gpg finds the terminal for its passphrase prompt through standard input, which is a pipe here.
        for descriptor in filter(os.isatty, (0, 2)):
            os.environ.setdefault("GPG_TTY", os.ttyname(descriptor))

    def require_known_key(self, published_keyring: bytes) -> None:
        """Refuses to continue unless the machines that have the published keys can verify one of the signatures."""
        published = list_keyring(published_keyring)
        if not published.keys() & self.signing:
            options = " or ".join(f"--key '{key.fingerprint}!'" for key in published.values() if key.can_sign)
            raise PublishError(f"the machines that use this repository do not know {' or '.join(self.signing)}, so "
                               f"their `apt update` would fail. To sign with their key too, add {options}. "
                               "If that key is lost, expired or compromised, add --replace-key")

    def clearsign(self, text: bytes) -> bytes:
        return run(*GPG, "--digest-algo", "SHA512", "--default-sig-expire", "0",
                   *(f"--local-user={fingerprint}!" for fingerprint in self.signing), "--clearsign", stdin=text,
                   failure="gpg could not sign, so nothing was published. If the key has a passphrase, run the "
                           "command on a terminal, or unlock the key in gpg-agent first")
