"""Tests what a user who builds from source sees: CMake's configuration, and deploy/setup.sh on other distributions."""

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
        (prefix / "lib/pkgconfig/libcurl.pc").write_text("Name: libcurl\nDescription: old\nVersion: 7.29.0\n")
        (prefix / "uthash.h").write_text("#define UTHASH_VERSION 2.0.2\n")
        done = self.configure(f"-DCMAKE_PREFIX_PATH={prefix}", f"-DUTHASH_INCLUDE={prefix}",
                              "-DCMAKE_DISABLE_FIND_PACKAGE_nng=ON")
        self.assertNotEqual(done.returncode, 0)
        for text in ("libcurl>=7.61", "uthash>=2.1", "nng>=1.5 and <2.0", "deploy/setup.sh"):
            self.assertIn(text, done.stderr)
        self.assertNotIn("libsodium", done.stderr)


class ConfiguredDirectory(Scratch):
    """Runs the scripts of README's commands after a plain `cmake -B build`, on a project that compiles nothing."""

    PROJECT = """cmake_minimum_required(VERSION 3.20)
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
        said = self.setup("dnf", "*", rhel="8").stderr
        self.assertNotIn("nng-devel", said)
        self.assertRegex(said, "EPEL.*nng 1.x from source")

    def test_it_fails_where_it_cannot_tell_what_is_missing(self):
        for manager, options, text in (("apk", (), "libnng-dev"), ("dnf", ("--quick",), "only on Debian"),
                                       ("dnf", ("--etcd",), "etcd is missing")):
            with self.subTest(manager=manager, options=options):
                done = self.setup(manager, "nothing", *options)
                self.assertEqual(done.returncode, 1)
                self.assertIn(text, done.stderr)
