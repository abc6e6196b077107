"""Tests that publish.py continues the APT repositories of releases, in tests/released/repository-*.tar.xz.

www/                    has the versions 1.1 and 1.2 of an empty package; 1.3 was withdrawn
keys.gpg                its signing key, which was made for this archive
build/, altered/        later packages, and changed ones with a version that has been published
SUITE-ARCHITECTURE/     the tally.sources that the index page wrote. Machines keep that file"""

import shutil

from support.package.repository import Apt, RepositoryTest
from support.released_nodes import also_for_later_releases, unpack

RELEASED_URL = "http://127.0.0.1:19580"


@also_for_later_releases(until="0.11.0")
class ReleasedRepository(RepositoryTest):
    release = "0.10.0"

    def setUp(self):
        super().setUp()
        self.released = self.top / "released"
        self.released.mkdir()
        unpack("repository", self.release, self.released)
        shutil.copytree(self.released / "www", self.repository, symlinks=True)
        shutil.copytree(self.released / "build", self.build)
        self.gpg("--delete-secret-and-public-keys", "--yes", self.key)
        self.gpg("--import", str(self.released / "keys.gpg"))
        self.key = "packages@example.org"

    def released_client(self, suite, architecture):
        client = Apt(self.top / suite, suite, architecture)
        sources = (self.released / f"{suite}-{architecture}" / "tally.sources").read_text()
        (client.root / "etc/apt/sources.list.d/tally.sources").write_text(sources.replace(RELEASED_URL, self.url))
        client.update()
        return client

    def test_machines_with_the_released_sources_get_the_next_version_and_keep_the_earlier_ones(self):
        bookworm, trixie = self.released_client("bookworm", "amd64"), self.released_client("trixie", "arm64")
        earlier = bookworm.download("1.1+deb12")
        self.publish()
        for client in bookworm, trixie:
            client.update()
        self.assertEqual((bookworm.versions(), trixie.versions()),
                         (["1.5+deb12", "1.2+deb12", "1.1+deb12"], ["1.5+deb13", "1.1+deb13"]))
        self.assertEqual(bookworm.download("1.1+deb12"), earlier)

    def test_a_published_or_withdrawn_version_cannot_be_replaced(self):
        for version in "1.2", "1.3":
            self.assertIn(version, self.refusal(self.released / "altered" / f"tally_{version}+deb12_amd64.deb"))
