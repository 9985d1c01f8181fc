"""The guard notices each way in which a command can disturb an operator's machine."""

import sys

import pytest

from raftsim.agent.free_ports import free_ports
from tests.isolation.guarded_run import MAX_LEFTOVER_BYTES, run_guarded

pytestmark = [pytest.mark.integration, pytest.mark.live]

CARELESS = """
import os, socket
from contextlib import suppress
from pathlib import Path
from urllib.request import urlopen
from raftsim.cli.main import main
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.select_cluster import select_cluster

main(["var", "get", "app/db"])
demo = LocalCluster.open(select_cluster(None))
main(["var", "put", "-address", demo.entry_point().http_address, "-region=global", "-namespace=default", "a", "b=c"])
main(["cluster", "node", "kill", "n2"])
socket.create_connection(("127.0.0.1", {port})).close()
with suppress(OSError):
    urlopen("http://127.0.0.1:{port}/proxied")
Path(os.environ["RAFTSIM_HOME"], "last-crash.txt").touch()
Path(os.environ["TMPDIR"], "big.wal").write_bytes(bytes({size}))
"""


def test_every_disturbance_is_reported():
    (port,) = free_ports("127.0.0.1", 1)
    script = CARELESS.format(port=port, size=MAX_LEFTOVER_BYTES + 1)
    exit_code, violations = run_guarded([sys.executable, "-c", script], [port])
    assert exit_code == 0
    contacts = ("/v1/var/app/db", f"{port} received", f"{port}/proxied")
    for evidence in (*contacts, "demo's n2", "demo's /v1/vars", "last-crash.txt", "big.wal"):
        assert evidence in "\n".join(violations)


def test_harmless_command_keeps_its_exit_code():
    assert run_guarded([sys.executable, "-c", "raise SystemExit(3)"], []) == (3, [])
