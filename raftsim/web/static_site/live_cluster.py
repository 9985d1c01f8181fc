"""The simulated cluster that a static site runs in a Web Worker, without threads, ports, or processes."""

from __future__ import annotations

import json
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any, Final

from raftsim.base.errors import Refused
from raftsim.scenario.interactive.time_travel import RewindableCluster
from raftsim.scenario.language.read_cluster import MAX_NODES
from raftsim.scenario.language.read_scenario import headed
from raftsim.web.page_actions import page_actions

Send = Callable[[str], None]

BEGUN_S: Final = 2.0  # the age of the cluster when the page first shows it: it has a leader then


class LiveCluster:
    """A simulated cluster that goes on with each `turn`. `send` gets the new lines of its trace.

    Raises ValueError for a wrong number of nodes.
    """

    def __init__(self, nodes: int, seed: int, send: Send) -> None:
        if not 1 <= nodes <= MAX_NODES:
            raise ValueError(f"a simulated cluster has 1 to {MAX_NODES} nodes, not {nodes}")
        scenario = headed({"name": "demo", "disks": {"form": "bytes"}, "cluster": {"nodes": nodes}}, "")
        self._cluster = cluster = RewindableCluster(scenario, seed)
        cluster.pace.step(BEGUN_S)
        while cluster.present.target.now() < BEGUN_S:
            cluster.turn()
        self._actions = page_actions(cluster, cluster.pace, cluster, None)
        self._lines = cluster.follow()
        self._send = send

    def turn(self) -> float:
        """Let the cluster go on for a moment. Returns how many seconds the worker may rest until the next turn."""
        rest_s = self._cluster.turn()
        while lines := next(self._lines):
            self._send("\n".join(lines))
        return rest_s

    def ask(self, path: str, body: str, send: Send) -> None:
        """Send the answer to the request with this path and JSON text, perhaps later."""
        if path == "recorded":
            send("".join(f"{line}\n" for lines in self._cluster.recorded() for line in lines))
        else:
            send_result(lambda: self._actions[path](json.loads(body or "{}")), send)


def send_result(result: Callable[[], Any], send: Send) -> None:
    """Send a result when it is there: a trace, or an object as JSON text."""
    try:
        found = result()
    except Refused as refused:
        found = {"error": str(refused)}
    if isinstance(found, Future):
        found.add_done_callback(lambda done: send_result(done.result, send))
    else:
        send(found if isinstance(found, str) else json.dumps(found))
