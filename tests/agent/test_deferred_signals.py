"""Signals are deferred until it's safe to shut down."""

import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from raftsim.agent.deferred_signals import DeferredSignals

PROGRAM = """
import signal
from raftsim.local_cluster import cluster_status

class Nodes(list):
    def __iter__(self):
        for node in super().__iter__():
            signal.raise_signal(signal.SIGINT)
            yield node

asked = []
cluster_status._query = lambda node, tls: asked.append(node)
try:
    cluster_status.query_all(Nodes(["n1", "n2", "n3"]), None)
except KeyboardInterrupt:
    print(*sorted(asked))
"""


@pytest.mark.live
def test_interrupt_is_deferred_until_all_servers_are_queried() -> None:
    run = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, timeout=60, check=True)
    assert run.stdout == "n1 n2 n3\n"


@pytest.fixture
def received():
    """Record the termination signals that reach the process's own handlers."""
    received = []
    numbers = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
    previous = {number: signal.signal(number, lambda caught, _: received.append(caught)) for number in numbers}
    yield received
    for number, handler in previous.items():
        signal.signal(number, handler)


@pytest.mark.parametrize("after_call", [False, True])
def test_first_signal_is_delivered_when_the_block_exits(received, after_call) -> None:
    with DeferredSignals() as signals:
        if after_call:
            assert signals.during(lambda: 7) == 7
        signal.raise_signal(signal.SIGTERM)
        signal.raise_signal(signal.SIGHUP)
        received.append("finished")
    assert received == ["finished", signal.SIGTERM]


def test_pending_signal_skips_an_interruptible_call(received) -> None:
    with DeferredSignals() as signals:
        signal.raise_signal(signal.SIGINT)
        signals.during(lambda: received.append("called"))
    assert received == [signal.SIGINT]


def test_signal_interrupts_a_call_but_not_its_cleanup(received) -> None:
    def work():
        try:
            signal.raise_signal(signal.SIGINT)
            received.append("finished")
        finally:
            signal.raise_signal(signal.SIGINT)
            received.append("cleaned up")

    with DeferredSignals() as signals:
        signals.during(work)
    assert received == ["cleaned up", signal.SIGINT]


def test_ignored_signal_stays_ignored(received) -> None:
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    with DeferredSignals() as signals:
        signals.during(lambda: signal.raise_signal(signal.SIGHUP))
        received.append("finished")
    assert received == ["finished"]


def test_exceptions_propagate_in_any_thread() -> None:
    def fail():
        with DeferredSignals():
            raise KeyError

    with pytest.raises(KeyError):
        fail()
    with ThreadPoolExecutor() as pool, pytest.raises(KeyError):
        pool.submit(fail).result()
