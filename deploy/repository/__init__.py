"""The modules of deploy/publish.py, which writes this layout:

  pool/SUITE/tally_VERSION_ARCH.deb   every published package
  dists/SUITE/InRelease               the signed checksums of the suite's indexes
  dists/SUITE/main/binary-ARCH/       the indexes, with every version of them in by-hash/
  portable/                           every published archive and RPM, and SHA256SUMS.asc
  tally.gpg, index.html               the public key, and the commands that install Tally
"""
