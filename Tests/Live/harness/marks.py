"""Decorators that skip a test and say why, or that choose the runs that it is part of.

Tests/expected-skips.txt lists the reasons for a skip that CI accepts.
"""

import importlib.util
import os
import pathlib
import shutil
import unittest

import harness

# Whether to take the time for all of it.
FULL = os.environ.get('AVIARY_ENSEMBLES') == 'full'
CURATOR_JARS = os.environ.get('CURATOR_JARS', '')
# The tests cannot install these.
JARS_OF_310 = os.environ.get('ZOOKEEPER_310_JARS', '')

needs_kazoo = unittest.skipUnless(
    harness.optional('kazoo'), 'the Python package kazoo is not installed')
needs_hypothesis = unittest.skipUnless(
    importlib.util.find_spec('hypothesis'), 'the Python package hypothesis is not installed')
needs_apache = unittest.skipUnless(
    harness.has_apache(), "java or Apache's jars are not installed (Debian package zookeeper)")
needs_apache_39 = unittest.skipUnless(
    harness.has_other_jars(), "ZOOKEEPER_JARS does not name a directory with the jars of ZooKeeper 3.9")
needs_apache_310 = unittest.skipUnless(JARS_OF_310, 'ZOOKEEPER_310_JARS is not set')
only_in_full = unittest.skipUnless(FULL, 'runs with Scripts/test --full')
needs_curator = unittest.skipUnless(
    shutil.which('java') and any(pathlib.Path(CURATOR_JARS or os.devnull).glob('curator-framework-*.jar')),
    'CURATOR_JARS does not name a directory with the jars of Curator')
needs_clickhouse = unittest.skipUnless(
    harness.dependencies.CLICKHOUSE_ENGINE.exists(), "ClickHouse's engine (chdb-core) is not installed")
only_aviary = unittest.skipIf(harness.is_apache(), 'Apache has it otherwise, or not at all')
needs_openssl = unittest.skipUnless(shutil.which('openssl'), 'openssl is not installed')
needs_aviary = unittest.skipUnless((harness.BIN / 'aviary').exists(), 'not built: Scripts/build')


def _mark(*names):
    """A decorator for a class or a test, which groups.py reads. A subclass does not inherit its base's marks."""
    def decorate(target):
        target.live_marks = {*vars(target).get('live_marks', ()), *names}
        return target

    return decorate


# Depends on default or short timeouts, so it must not run beside JVMs, browsers or compilers.
timed = _mark('timed')
# Loads its servers fully, and expects no election. A leader that shares its processor with the servers of five other
# tests can be starved for longer than `leaderTimeout`.
alone = _mark('timed', 'alone')
# An expensive variation, such as one with several JVMs. CI runs everything else.
not_in_ci = _mark('not_in_ci')
