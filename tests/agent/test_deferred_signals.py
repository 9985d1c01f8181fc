"""A Ctrl-C that arrives while threads are starting takes effect after they finish, and nothing hangs."""

from __future__ import annotations

import subprocess
import sys

import pytest

pytestmark = pytest.mark.live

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


def test_interrupt_is_deferred_until_all_servers_are_queried() -> None:
    run = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, timeout=60, check=True)
    assert run.stdout == "n1 n2 n3\n"
