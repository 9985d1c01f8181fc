"""Ctrl-C while threads are starting takes effect after they have ended, and nothing hangs."""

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


def test_it_waits_until_every_server_was_asked() -> None:
    run = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, timeout=60, check=True)
    assert run.stdout == "n1 n2 n3\n"
