"""Options, markers, isolation and logs for pytest."""

import contextlib
import os
import re
import signal
import unittest
from unittest import mock

import pytest

import groups
import harness
from harness.private_network import private_network

# A file can set its own TIME_LIMIT_SECONDS.
TIME_LIMIT_SECONDS = 600
CPU_AT_START = pytest.StashKey()


def pytest_addoption(parser):
    parser.addoption("--server", help="the server's command, with {cfg} for its zoo.cfg, or `apache`")
    parser.addoption("--tls", action="store_true", help="connect clients over TLS")
    parser.addoption("--extensions", choices=harness.options.EXTENSION_MODES, help="Keeper's extensions (on)")
    parser.addoption("--loops", help=harness.options.LOOPS_HELP)


def pytest_configure(config):
    os.environ.update(harness.options.variables(*map(config.getoption, ("server", "tls", "extensions", "loops"))))
    for name, meaning in groups.MARKERS.items():
        config.addinivalue_line("markers", f"{name}: {meaning}")


def pytest_itemcollected(item):
    try:
        names = groups.markers(item.path, item.cls, getattr(item.cls or item.module, item.originalname))
    except LookupError as error:
        raise pytest.UsageError(error) from None
    for name in names:
        item.add_marker(name)


def check_selectors(config, items):
    """pytest ignores a misspelled word as long as another one selects a test."""

    def words(expression):
        return sorted(set(re.findall(r"[^\s()]+", expression)) - {"and", "or", "not"})

    names = " ".join(keyword for item in items for keyword in item.keywords).lower()
    unknown = [word for word in words(config.option.markexpr) if word not in groups.MARKERS]
    unknown += [word for word in words(config.option.keyword) if word.lower() not in names]
    if unknown:
        raise pytest.UsageError(f"no test matches {', '.join(unknown)}")


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    """Files with long tests start first, so that no worker is left with one at the end."""
    check_selectors(config, items)
    items.sort(key=lambda item: not hasattr(item.module, "TIME_LIMIT_SECONDS"))


@pytest.fixture(autouse=True, scope="module")
def isolation(request):
    """Gives each file its own environment and, for root, its own network. Others rely on `harness.free_port`."""
    program = harness.command_line(harness.server_template(), "")[0]
    if os.sep in program and not os.path.exists(program):
        pytest.exit(f"there is no {program}; run Scripts/build --build-tests first")
    with mock.patch.dict(os.environ), contextlib.ExitStack() as stack:
        if not getattr(request.module, "DOWNLOADS", False):
            with contextlib.suppress(unittest.SkipTest):
                stack.enter_context(private_network())
        yield
        harness.stop_all()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup(item):
    item.stash[CPU_AT_START] = sum(os.times()[:4])
    harness.limit_time(getattr(item.module, "TIME_LIMIT_SECONDS", TIME_LIMIT_SECONDS))
    harness.stopped_logs.clear()
    return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item):
    try:
        return (yield)
    finally:
        signal.alarm(0)
        # A process counts when it has ended, so a class's last test also has the time of its shared servers.
        item.user_properties.append(("cpu_seconds", round(sum(os.times()[:4]) - item.stash[CPU_AT_START], 2)))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport():
    report = yield
    if report.failed:
        report.sections.append(("server logs", harness.log_tails()))
    return report


def pytest_terminal_summary(terminalreporter):
    """Tests never assert a time. They print it as `benchmark: ...`."""
    for report in terminalreporter.getreports("passed"):
        for line in report.capstdout.splitlines():
            if line.startswith("benchmark: "):
                terminalreporter.write_line(line)
