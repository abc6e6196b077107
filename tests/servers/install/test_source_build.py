"""Tests what a user who builds from source sees: CMake's configuration, and deploy/setup.sh on other distributions."""

import json
import os
import shutil
import tempfile
import unittest
from pathlib import Path

from support.harness import ROOT, free_port, run


class Scratch(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))


class Configure(Scratch):
    def configure(self, *options):
        return run("cmake", "-S", ROOT, "-B", str(self.folder), "-G", "Ninja", *options, check=False, limit=120)

    def commands(self, *options):
        done = self.configure(*options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return (self.folder / "compile_commands.json").read_text()

    def test_only_the_presets_treat_warnings_as_errors(self):
        plain = self.commands()
        self.assertNotIn("-Werror", plain)
        self.assertNotIn("tests/unit", plain)
        self.assertIn("-Werror", self.commands("--preset", "release", "-DCMAKE_C_COMPILER=cc", "-DTALLY_TESTS=OFF"))

    def test_all_unusable_libraries_are_named_at_once(self):
        prefix = self.folder / "prefix"
        (prefix / "lib/pkgconfig").mkdir(parents=True)
        for name, version in ("libcurl", "7.86.0"), ("libmicrohttpd", "0.9.70"), ("libsystemd", "245"):
            (prefix / f"lib/pkgconfig/{name}.pc").write_text(f"Name: {name}\nDescription: old\nVersion: {version}\n")
        (prefix / "uthash.h").write_text("#define UTHASH_VERSION 2.0.2\n")
        done = self.configure(f"-DCMAKE_PREFIX_PATH={prefix}", f"-DUTHASH_INCLUDE={prefix}",
                              "-DCMAKE_DISABLE_FIND_PACKAGE_nng=ON")
        self.assertNotEqual(done.returncode, 0)
        for text in ("libcurl>=7.87", "libmicrohttpd>=0.9.71", "libsystemd>=246", "uthash>=2.1", "nng>=1.5 and <2.0",
                     "deploy/setup.sh", "portable build"):
            self.assertIn(text, " ".join(done.stderr.split()))
        self.assertNotIn("libsodium", done.stderr)

    def test_old_system_headers_are_named_until_they_are_upgraded(self):
        headers = self.folder / "old"
        (headers / "linux").mkdir(parents=True)
        for name in "string.h", "linux/landlock.h", "seccomp.h":
            (headers / name).touch()
        done = self.configure(f"-DCMAKE_C_FLAGS=-I{headers}")
        self.assertNotEqual(done.returncode, 0)
        for text in "glibc>=2.32", "Linux>=5.13", "knows openat2", "knows faccessat2", "portable build":
            self.assertIn(text, " ".join(done.stderr.split()))
        shutil.rmtree(headers)
        self.commands()


class SharedBuild(Scratch):
    """README's two commands share one build. Here, ninja refuses to compile, so they only configure it."""

    def commands_after(self, tier, *script):
        build, results = self.folder / "build", tempfile.mkdtemp(dir=self.folder)
        build.mkdir(exist_ok=True)
        ninja = self.folder / "ninja"
        ninja.write_text(f'#!/bin/sh\n[ "$1" != -C ] || [ "$3" = -t ] && exec {shutil.which("ninja")} "$@"\n')
        ninja.chmod(0o755)
        run("env", "-C", ROOT, f"PATH={self.folder}:{os.environ['PATH']}", f"TALLY_BUILD={build}", f"TALLY_TIER={tier}",
            f"TALLY_RESULTS={results}", "TALLY_LONG=0", "sh", *script, check=False, limit=300)
        return {entry["command"] for entry in json.loads((build / "compile_commands.json").read_text())}

    def test_the_quick_tier_keeps_the_demos_compile_commands_and_only_the_full_suite_adds_werror(self):
        demo, tests = ("deploy/run.sh", "--no-install", "--port", str(free_port(17))), ("tests/parts.sh", "quick")
        programs = self.commands_after("", *demo)
        with_tests = self.commands_after("quick", *tests)
        self.assertLess(programs, with_tests)
        self.assertEqual(self.commands_after("", *demo), with_tests)
        self.assertFalse(any("-Werror" in command for command in with_tests))
        for tier in "all", "quick":
            self.assertTrue(all("-Werror" in command for command in self.commands_after(tier, *tests)), tier)


class ConfiguredDirectory(Scratch):
    """Runs the scripts of README's commands after a plain `cmake -B build`, on a project that compiles nothing."""

    PROJECT = """cmake_minimum_required(VERSION 3.25)
        project(small C)
        enable_testing()
        foreach(name tallyd tallyctl agicall)
            add_custom_target(${name} touch ${name}.${USER_OPTION})
        endforeach()
        add_test(NAME options COMMAND touch tests.${TALLY_TESTS}.${USER_OPTION})
        set_tests_properties(options PROPERTIES LABELS format)
        """

    def assert_script_creates(self, name, generator, *script):
        for path in ("CMakePresets.json", "deploy/run.sh", "deploy/ports.sh", "deploy/build_dir.sh", "tests/parts.sh",
                     "tests/package/part.sh", "deploy/debian/root.sh"):
            (self.folder / path).parent.mkdir(exist_ok=True)
            shutil.copy(os.path.join(ROOT, path), self.folder / path)
        shutil.copytree(os.path.join(ROOT, "deploy", "run"), self.folder / "deploy" / "run")
        (self.folder / "CMakeLists.txt").write_text(self.PROJECT)
        build = self.folder / "build"
        run("cmake", "-S", str(self.folder), "-B", str(build), "-G", generator, "-DUSER_OPTION=kept")
        done = run("env", "-C", str(self.folder), f"TALLY_BUILD={build}", f"TALLY_RESULTS={self.folder}",
                   "TALLY_LONG=0", "sh", *script, check=False)
        self.assertTrue((build / name).exists(), done.stdout + done.stderr)

    def test_the_demo_builds_in_a_directory_for_make(self):
        self.assert_script_creates("tallyd.kept", "Unix Makefiles", "deploy/run.sh", "--no-install", "--port",
                                   str(free_port(17)))

    def test_the_tests_run_in_a_directory_for_make(self):
        self.assert_script_creates("tests.ON.kept", "Unix Makefiles", "tests/parts.sh", "format")

    def test_the_tests_run_in_a_directory_for_the_default_compiler(self):
        self.assert_script_creates("tests.ON.kept", "Ninja", "tests/parts.sh", "format")


class FailedInstallation(Scratch):
    def test_the_network_is_suspected_only_if_apt_knows_the_package_or_has_no_lists(self):
        for option, unknown, cause in (("--quick", "libnng-dev", "do not have: libnng-dev\n"),
                                       ("--tests", "apache2-bin", "do not have: apache2-bin\n"),
                                       ("--tests", "nothing", "network"), ("--quick", "*", "network")):
            for name, script in {"id": "echo 0", "dpkg-query": "exit 1", "apt-get": "exit 100",
                                 "apt-cache": f"case $2 in {unknown}) ;; *) echo $2; esac"}.items():
                (self.folder / name).write_text(f"#!/bin/sh\n{script}\n")
                (self.folder / name).chmod(0o755)
            done = run("sh", os.path.join(ROOT, "deploy", "setup.sh"), option, check=False,
                       env={"PATH": f"{self.folder}:/usr/bin:/bin", "TALLY_BUILD": str(self.folder)})
            self.assertIn(cause, done.stderr)
            self.assertEqual((done.returncode, "network" in done.stderr), (1, cause == "network"))


class DebianDerivatives(Scratch):
    def check(self, glibc, option):
        (self.folder / "getconf").write_text(f"#!/bin/sh\necho glibc {glibc}\n")
        (self.folder / "getconf").chmod(0o755)
        return run("sh", os.path.join(ROOT, "deploy", "setup.sh"), option, "--check", check=False,
                   env={"PATH": f"{self.folder}:/usr/bin:/bin", "TALLY_BUILD": str(self.folder)})

    def test_package_names_follow_the_debian_release_whatever_the_system_calls_itself(self):
        for glibc, php in ("2.36", "php8.2-cli"), ("2.41", "php8.4-cli"):
            self.assertIn(php, self.check(glibc, "--tests").stderr)

    def test_an_older_system_is_sent_to_the_portable_build_but_can_fetch_etcd(self):
        for glibc in "2.17", "2.28", "2.35":
            done = self.check(glibc, "--quick")
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, f"(?s)glibc {glibc}.*portable build")
        self.assertNotIn("portable build", self.check("2.35", "--etcd").stderr)


class OtherDistributions(Scratch):
    def setup(self, manager, missing, *options, rhel=""):
        """Runs setup.sh with a PATH that has only mocks of one package manager. `missing` is a shell pattern."""
        tools = Path(tempfile.mkdtemp(dir=self.folder))
        query = f'[ "$1" != -E ] || {{ echo {rhel}; exit; }}\n'
        query += f'for last; do :; done; case $last in {missing}) exit 1; esac'
        for name, script in {manager: "exit 99", "pacman" if manager == "pacman" else "rpm": query}.items():
            (tools / name).write_text(f"#!/bin/sh\n{script}\n")
            (tools / name).chmod(0o755)
        (tools / "tr").symlink_to(shutil.which("tr"))
        return run(shutil.which("sh"), os.path.join(ROOT, "deploy", "setup.sh"), *options, check=False,
                   env={"PATH": str(tools)})

    def test_it_names_the_missing_packages_of_the_distribution(self):
        for manager, command in (("dnf", "dnf install jansson-devel nng-devel"), ("pacman", "pacman -S nng jansson"),
                                 ("zypper", "zypper install libjansson-devel nng-devel")):
            with self.subTest(manager=manager):
                done = self.setup(manager, "*nng*|*jansson*")
                self.assertEqual(done.returncode, 1)
                self.assertIn(f" {command}\n", done.stderr)
                self.assertEqual(self.setup(manager, "nothing").returncode, 0)

    def test_the_red_hat_family_has_no_package_of_nng(self):
        said = self.setup("dnf", "*", rhel="10").stderr
        self.assertNotIn("nng-devel", said)
        self.assertRegex(said, "EPEL.*nng 1.x from source")

    def test_it_fails_where_it_cannot_tell_what_is_missing(self):
        for manager, options, text in (("apk", (), "libnng-dev"), ("dnf", ("--quick",), "only on Debian"),
                                       ("dnf", ("--etcd",), "etcd is missing")):
            with self.subTest(manager=manager, options=options):
                done = self.setup(manager, "nothing", *options)
                self.assertEqual(done.returncode, 1)
                self.assertIn(text, done.stderr)
