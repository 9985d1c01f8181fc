"""The simulated cluster that a static site runs in a Web Worker, without threads, ports, or processes."""

import json
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any, Final

from raftsim.base.errors import Refused
from raftsim.scenario.interactive.time_travel import RewindableCluster
from raftsim.scenario.language.read_cluster import MAX_NODES
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.web.cluster_control import LatestVerdict
from raftsim.web.page_actions import page_actions

Send = Callable[[str], None]

WARMUP_S: Final = 2.0  # simulated up front, so the cluster already has a leader when the UI first shows it


class LiveCluster:
    """A simulated cluster that advances on each call to `turn` and passes new trace lines to `send`.

    `watch` supplies the cluster's verdict. Raises ValueError if `nodes` is out of range.
    """

    def __init__(self, nodes: int, seed: int, send: Send, watch: Callable[[RewindableCluster], LatestVerdict]) -> None:
        if not 1 <= nodes <= MAX_NODES:
            raise ValueError(f"a simulated cluster must have 1 to {MAX_NODES} servers, got {nodes}")
        scenario = scenario_from_head({"name": "demo", "disks": {"form": "bytes"}, "cluster": {"nodes": nodes}}, "")
        self._cluster = cluster = RewindableCluster(scenario, seed)
        cluster.pace.step(WARMUP_S)
        while cluster.present.target.now() < WARMUP_S:
            cluster.turn()
        verdict = watch(cluster)
        self._actions = page_actions(cluster, cluster.pace, cluster, None, verdict)
        self._actions["verdict"] = lambda _: {"verdict": verdict()}
        self._lines = cluster.follow()
        self._send = send

    def turn(self) -> float:
        """Advance the cluster a little, and return how many seconds the worker can sleep before the next turn."""
        sleep_s = self._cluster.turn()
        while lines := next(self._lines):
            self._send("\n".join(lines))
        return sleep_s

    def request(self, path: str, body: str, send: Send) -> None:
        """Handle a request for `path` with a JSON `body`, and pass the response to `send`, possibly asynchronously."""
        if path == "recorded":
            send("".join(f"{line}\n" for lines in self._cluster.recorded() for line in lines))
        else:
            send_result(lambda: self._actions[path](json.loads(body or "{}")), send)


def send_result(result: Callable[[], Any], send: Send) -> None:
    """Send a result once it's ready. A trace is sent as is, and anything else is encoded as JSON."""
    try:
        value = result()
    except Refused as error:
        value = {"error": str(error)}
    if isinstance(value, Future):
        value.add_done_callback(lambda future: send_result(future.result, send))
    else:
        send(value if isinstance(value, str) else json.dumps(value))
