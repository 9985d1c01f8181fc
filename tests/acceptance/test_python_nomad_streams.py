"""python-nomad, a client library for Nomad, follows the event stream. `raftsim monitor` follows the log of a server."""

import os
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from raftsim.local_cluster.cluster import LocalCluster
from tests.acceptance.test_python_nomad import client
from tests.agent.processes import PATIENCE_S, running

pytestmark = [pytest.mark.integration, pytest.mark.live]

ITEMS = {"Items": {"user": "u"}}


@contextmanager
def followed(cluster: LocalCluster, name: str, **wanted: Any) -> Iterator[list[dict[str, Any]]]:
    """Follow the event stream of the server `name`. Yields its first two lines with events."""
    thread, leave, events = client(cluster, name).event.stream.get_stream(**wanted)
    thread.start()
    try:
        yield [events.get(timeout=PATIENCE_S) for _ in range(2)]
    finally:
        leave.set()
        client(cluster, name).variable.create_variable("app/db", ITEMS)  # the thread notices `leave` at the next event
        thread.join(PATIENCE_S)
    assert not thread.is_alive()


def test_every_server_streams_the_same_events(shared_cluster: LocalCluster) -> None:
    written = client(shared_cluster, "n1").variable.create_variable("app/db", ITEMS)
    client(shared_cluster, "n2").variable.create_variable("app/other", ITEMS)
    client(shared_cluster, "n3").variable.delete_variable("app/db")
    seen = []
    for name in shared_cluster.nodes:
        with followed(shared_cluster, name, topic="Variable:app/db", index=written["ModifyIndex"]) as lines:
            seen.append(lines)
    assert seen[0] == seen[1] == seen[2]
    put, deleted = seen[0]
    assert put["Index"] == written["ModifyIndex"] < deleted["Index"]
    assert [line["Events"][0]["Payload"]["Deleted"] for line in (put, deleted)] == [False, True]
    assert put["Events"][0]["Payload"]["Metadata"]["Path"] == put["Events"][0]["Key"] == "app/db"


def test_monitor_streams_logs_until_interrupted(shared_cluster: LocalCluster) -> None:
    plan = shared_cluster.select("leader").plan
    env = os.environ | {"NOMAD_ADDR": f"http://127.0.0.1:{plan.http_port}"}
    with running("monitor", "-log-level=debug", env=env) as monitor:
        monitor.wait_for("streaming logs to a client")
        client(shared_cluster, plan.name).variable.create_variable("app/db", ITEMS)
        assert "[DEBUG] raftsim.http: answered:" in monitor.wait_for("method=PUT path=/v1/var/app/db")
        assert monitor.end(signal.SIGINT) == 130


def test_monitor_exits_when_server_stops(cluster: LocalCluster) -> None:
    plan = cluster.select("leader").plan
    env = os.environ | {"NOMAD_ADDR": f"http://127.0.0.1:{plan.http_port}"}
    with running("monitor", "-log-level=debug", env=env) as monitor:
        monitor.wait_for("streaming logs to a client")
        cluster.stop()
        assert monitor.wait() == 0
