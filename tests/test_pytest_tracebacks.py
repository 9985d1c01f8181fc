"""pytest shows a cluster's failure without raftsim's frames, and any other exception with them."""

import re

import pytest

pytest_plugins = ["pytester"]
pytestmark = pytest.mark.integration

TESTS = """
import time
import pytest
from hypothesis import Phase, given, settings
from hypothesis.stateful import rule
from raftsim.scenario import Cluster
from raftsim.testing import ClusterStateMachine, clusters

QUICK = settings(ClusterStateMachine.TestCase.settings, max_examples=1, phases=[Phase.generate], database=None)

def test_cluster():
    with Cluster.simulated() as cluster:
        cluster.until({"voters": 7})

async def test_virtual_fixture(virtual_cluster):
    await virtual_cluster.verify()

@QUICK
@given(clusters())
def test_property(cluster):
    cluster.until({"voters": 7})

@QUICK
@given(clusters())
def test_stopped_client(cluster):
    with cluster.injecting([{"until": {"voters": 7}}]):
        time.sleep(60)

class InRule(ClusterStateMachine):
    failure_directory = "failures"
    inject_fault = change_membership = recover = write_variable = read_variable = None

    @rule()
    def wait(self):
        self.cluster.until({"voters": 7})

class AtEnd(InRule):
    head = {"expect": {"voters": 7}}

    @rule()
    def wait(self):
        pass

TestInRule, TestAtEnd = InRule.TestCase, AtEnd.TestCase
TestInRule.settings = TestAtEnd.settings = QUICK

def test_bug(monkeypatch):
    monkeypatch.setattr("raftsim.scenario.model.conditions.NUMBERS", {})
    Cluster.simulated().until({"voters": 7})
"""
OWN_FRAME = re.compile(r"raftsim/\S+\.py:\d+")


def failures(pytester, *options):
    pytester.makepyfile(test_user=TESTS)
    result = pytester.runpytest_subprocess("--disable-plugin-autoload", "-p", "raftsim.pytest_plugin", *options)
    output = result.stdout.str()
    _, *parts = re.split(r"(?m)^_+ ([\w.]+) _+$", output.partition("warnings summary")[0])
    return dict(zip(parts[::2], parts[1::2], strict=True))


def test_only_a_bug_shows_raftsims_frames(pytester):
    found = failures(pytester)
    assert [name for name, text in found.items() if OWN_FRAME.search(text)] == ["test_bug"], found
    assert "nothing to verify" in found["test_virtual_fixture"]
    for name in ("test_cluster", "test_property", "test_stopped_client", "TestInRule.runTest", "TestAtEnd.runTest"):
        assert re.search(r"E .*voters is \d \(n1, n2, n3.*\), expected 7", found[name]), found[name]
    assert '>           cluster.until({"voters": 7})' in found["test_cluster"]


def test_full_trace_keeps_every_frame(pytester):
    assert OWN_FRAME.search(failures(pytester, "--full-trace", "-k=test_cluster")["test_cluster"])
