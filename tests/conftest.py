"""pytest configuration: a reproducible environment, default markers, test order and isolation between tests."""

import os
import random
import re
import resource
import shutil
import signal
import sys
import tempfile
import threading
import unittest

import pytest

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
LONG = os.environ.get("TALLY_LONG") == "1"
PARTS = {"servers", "cluster", "faults", "breakage", "bench", "asterisk", "monitoring", "package"}
SCRATCH = pytest.StashKey[str]()


def pytest_addoption(parser):
    parser.addoption("--allow-empty", action="store_true", help="succeed if no test is selected")


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config):
    os.umask(0o022)
    # Treat SIGTERM like Ctrl-C, so that atexit handlers stop Asterisk and unmount file systems.
    # On a loaded machine, xdist occasionally runs a worker outside its main thread, which cannot set handlers.
    if threading.current_thread() is threading.main_thread():
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, signal.default_int_handler)
    # With -n, tests that share class-level state must stay on one worker.
    if hasattr(config, "workerinput"):
        config.option.loadgroup = True
    else:
        if config.getoption("dist") == "load":
            config.option.dist = "loadgroup"
        prepare_environment(config)


def prepare_environment(config):
    """Sets the variables that harness.py reads. Workers inherit them."""
    os.environ.pop("TALLY_CONF", None)  # It may name a node that the developer uses.
    os.environ.setdefault("TALLY_SEED", str(random.randrange(10**6) if LONG else 1))
    if LONG or os.environ.get("TALLY_MINUTES"):
        os.environ.setdefault("PYTEST_TIMEOUT", str(7200 + 120 * float(os.environ.get("TALLY_MINUTES", 0))))
    # State directories live outside the clone, whose path may be private to one user or too long for a UNIX socket.
    # /tmp is often a tmpfs, where fsync does nothing.
    scratch = config.stash[SCRATCH] = tempfile.mkdtemp(prefix="tally-", dir="/var/tmp")
    os.chmod(scratch, 0o755)
    os.environ.setdefault("TALLY_TMP", scratch)
    build = os.path.abspath(os.environ.get("TALLY_BUILD", os.path.join(ROOT, "build")))
    programs = os.path.abspath(os.environ.get("TALLY_BIN", os.path.join(build, "bin")))
    # Replace a path that has spaces or special characters with a symlink: LD_PRELOAD cannot hold a space, and tests put
    # these paths into shell commands.
    for name, path, depth in (("TALLY_BUILD", build, 0), ("TALLY_BIN", programs, 1)):
        if re.search(r"[^\w/.+-]", path):
            # Tests find the build directory as the parent of TALLY_BIN, so the link replaces that parent.
            target, link = os.path.dirname(path) if depth else path, os.path.join(scratch, name.lower())
            os.symlink(target, link)
            path = link + path.removeprefix(target)
        os.environ[name] = path


def pytest_report_header():
    return f"TALLY_SEED={os.environ['TALLY_SEED']} TALLY_BIN={os.environ['TALLY_BIN']}"


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    for item in items:
        if not PARTS & {marker.name for marker in item.iter_markers()}:
            item.add_marker(item.path.relative_to(item.config.rootpath).parts[0])
        if item.get_closest_marker("long") and not LONG:
            item.add_marker(pytest.mark.skip(reason="runs only with TALLY_LONG=1"))
        if shares_state(item):
            item.add_marker(pytest.mark.xdist_group(f"{item.path.stem}.{item.cls.__name__}"))
    first = {}
    for position, item in enumerate(items):
        first.setdefault(item.parent, position)

    def order(item):
        line = item.reportinfo()[1] if item.get_closest_marker("ordered") else 0
        slow = (item.parent if shares_state(item) else item).get_closest_marker("slow")
        return bool(item.get_closest_marker("alone")), not slow, first[item.parent], line
    items.sort(key=order)


def shares_state(item):
    """Returns true if the test's class has a setUpClass() of its own, or is marked "ordered"."""
    default = unittest.TestCase.setUpClass
    return bool(item.get_closest_marker("ordered")) or \
        getattr(item.cls, "setUpClass", default).__func__ is not default.__func__


@pytest.fixture(autouse=True)
def isolated(request):
    """Seeds the random module, and afterwards restores what a test may have changed in the worker process."""
    # Imported late, because harness reads the environment variables that prepare_environment() sets.
    from support import harness
    random.seed(f"{harness.SEED} {request.node.name.partition('@')[0]}")
    descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)
    with harness.port_scope():
        yield
    resource.setrlimit(resource.RLIMIT_NOFILE, descriptors)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    """Keeps the directory of a failed test, and adds the logs of its nodes to the report."""
    test = item.instance
    report = (yield).get_result()
    if call.when != "call" or not hasattr(test, "node_logs") or not hasattr(test, "folder"):
        return
    if report.failed:
        test.keep_folder = True
        try:
            logs = test.node_logs()
        except (AttributeError, OSError) as error:  # An exception here would end the whole run.
            logs = f"none, probably because setUp() has failed: {error}"
        report.sections.append((f"node logs; files are kept in {test.folder}", logs))
    elif not getattr(test, "keep_folder", False):
        shutil.rmtree(test.folder, ignore_errors=True)


@pytest.hookimpl(hookwrapper=True)
def pytest_timeout_set_timer():
    """Repeats the timeout every minute, because subTest() catches it, and because a cleanup may hang as well."""
    yield
    signal.setitimer(signal.ITIMER_REAL, signal.getitimer(signal.ITIMER_REAL)[0], 60)


@pytest.hookimpl(hookwrapper=True)
def pytest_exception_interact(node):
    """Restores the timeout, which pytest-timeout cancels at the first failure, even that of a subtest."""
    handler, timer = signal.getsignal(signal.SIGALRM), signal.getitimer(signal.ITIMER_REAL)
    yield
    if timer[0] and not node.config.getoption("usepdb"):
        signal.signal(signal.SIGALRM, handler)
        signal.setitimer(signal.ITIMER_REAL, *timer)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_logreport(report):
    # pytest-xdist can only transfer built-in types, but subTest() accepts any parameter.
    if hasattr(report, "context"):
        report.context.kwargs.update({name: str(value) for name, value in report.context.kwargs.items()})


def pytest_sessionfinish(session, exitstatus):
    if exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and session.config.getoption("allow_empty"):
        session.exitstatus = pytest.ExitCode.OK
    if scratch := session.config.stash.get(SCRATCH, None):
        if session.testsfailed and os.listdir(scratch):
            del session.config.stash[SCRATCH]
            print(f"\nThe files of failed tests are kept in {scratch}", file=sys.stderr)


def pytest_unconfigure(config):
    if scratch := config.stash.get(SCRATCH, None):
        shutil.rmtree(scratch, ignore_errors=True)
