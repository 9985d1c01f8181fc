"""The public Python names since commit d331539: docs/ uses them, or `help()` of a documented class describes them.

Each name has arguments that it must accept, or None if it is not called. Names may be added, but never removed.
"""

from __future__ import annotations

from typing import Any, Final

Call = tuple[tuple[Any, ...], dict[str, Any]]


def call(*args: Any, **kwargs: Any) -> Call:
    return args, kwargs


_SELF: Final = object()
_ITEMS: Final = {"user": "alice"}
_STEP: Final = call(_SELF, "leader", as_="old")
_WISH: Final = call(_SELF, {"leader": "one"})
_SERVER: Final = call(_SELF, "leader")

DOCUMENTED: Final[dict[str, dict[str, Call | None]]] = {
    "raftsim.client": {
        "Client": call(["127.0.0.1:4647"], tls=None, session=False),
        "Client.get": call(_SELF, "app/db", namespace="default", stale=True),
        "Client.list": call(_SELF, "app/", namespace="default", stale=True),
        "Client.put": call(_SELF, "app/db", _ITEMS, namespace="default"),
        "Client.cas": call(_SELF, "app/db", _ITEMS, 7, namespace="default"),
        "Client.delete": call(_SELF, "app/db", 7, namespace="default"),
        "Client.watch": call(_SELF, "app/", namespace="default"),
        "Client.command": call(_SELF, b"sheep"),
        "Client.query": call(_SELF, ("count", "sheep"), stale=True, after=7),
        "Client.close": call(_SELF),
        "Client.__aenter__": call(_SELF),
        "ClientTls": call(ca_file="", cert_file="", key_file="", server_name=""),
        "ClientError": None,
        "Conflict": None,
        "Refused": None,
        "Unknown": None,
        "Put.variable": None,
        "Deleted.path": None,
        "Deleted.namespace": None,
        "Variable.path": None,
        "Variable.items": None,
        "Variable.modify_index": None,
    },
    "raftsim.check": {
        "linearizable": call([], None, budget=None),
        "Operation": call("ann", "put", "app/db", "old", None, called=0.0, returned=0.1, index=7),
        "Map": call(),
        "Register": call(),
        "Budget": call(),
        "Judgement.verdict": None,
        "OK": None,
        "VIOLATED": None,
        "UNKNOWN": None,
    },
    "raftsim.testing": {
        "ClusterError": None,
        "RaftsimCluster.address": None,
        "RaftsimCluster.leader": None,
        "RaftsimCluster.names": None,
        "RaftsimCluster.http_address": _SERVER,
        "RaftsimCluster.rpc_address": _SERVER,
        "RaftsimCluster.raft_id": _SERVER,
        "RaftsimCluster.status": call(_SELF),
        "RaftsimCluster.kill": _SERVER,
        "RaftsimCluster.restart": _SERVER,
        "RaftsimCluster.pause": _SERVER,
        "RaftsimCluster.resume": _SERVER,
        "RaftsimCluster.wipe": _SERVER,
        "RaftsimCluster.isolate": _SERVER,
        "RaftsimCluster.partition": call(_SELF, ["n1"], ["n2", "n3"]),
        "RaftsimCluster.heal": call(_SELF),
        "RaftsimCluster.wait_for_leader": call(_SELF, other_than="n1", timeout_s=5.0),
        "RaftsimCluster.wait_until": call(_SELF, bool, timeout_s=5.0, what="nothing happens"),
    },
    "raftsim.scenario": {
        "BadScenario": None,
        "Ended": None,
        "InvariantBroken": None,
        "Cluster.simulated": call(seed=7, tell=print, cluster={"nodes": 5}),
        "Cluster.live": call(seed=7, tell=print, slack=2.0, cluster={"nodes": 5}),
        "Cluster.now": None,
        "Cluster.names": None,
        "Cluster.leader": None,
        "Cluster.status": _SERVER,
        "Cluster.holds": _WISH,
        "Cluster.finish": call(_SELF),
        "Cluster.pick": _STEP,
        **{f"Cluster.{verb}": _WISH for verb in ("until", "check", "expect", "link", "clock", "peers_json")},
        **{f"Cluster.{verb}": call(_SELF) for verb in ("heal", "calm")},
        **{f"Cluster.{verb}": call(_SELF, "held", count=1) for verb in ("deliver", "drop", "duplicate")},
        **{f"Cluster.{verb}": call(_SELF, {"from": "n1"}, as_="held") for verb in ("hold", "disk")},
        **{f"Cluster.{verb}": call(_SELF, {}, via="leader", wait=False) for verb in ("get", "change")},
        **{f"Cluster.{verb}": call(_SELF, "n1", within="5s") for verb in ("restart", "start", "readdress")},
        **{f"Cluster.{verb}": _STEP for verb in ("crash", "isolate", "stop", "pause", "wipe")},
        **{f"Cluster.{verb}": _STEP for verb in ("remove", "promote", "demote", "transfer")},
        "Cluster.resume": _SERVER,
        "Cluster.run": call(_SELF, "1s", throughout={}),
        "Cluster.put": call(_SELF, 3, via="leader", wait=False),
        "Cluster.join": call(_SELF, 1, as_="new"),
        "Cluster.partition": call(_SELF, "halves"),
        "Cluster.slow": call(_SELF, {"node": "n1", "apply": "1ms"}),
        "Cluster.operator": call(_SELF, {"get": "/v1/vars"}, status=200),
    },
    "raftsim.machine": {
        "Machine.check_command": call(_SELF, b""),
        "Machine.apply": call(_SELF, 7, b""),
        "Machine.query": call(_SELF, ("count", "sheep")),
        "Machine.snapshot": call(_SELF),
        "Machine.restore": call(_SELF, [b""]),
        "Machine.replace": call(_SELF, 7, [b""]),
        "Listener.changed": call(_SELF, None),
        "Listener.replaced": call(_SELF),
        "Change": call(index=7, topic="", type="", key="", namespace="", payload={}, filter_keys=()),
        "InvalidRequest": None,
        "UnreadableState": None,
        "at_once": call(iter(())),
    },
    "raftsim.machine.sessions": {"Sessions": call(None)},
    "raftsim.machine.standard": {"standard_machine": call()},
    "raftsim.machine.locks": {
        "lock_service": call(),
        "acquire_command": call("name", "owner"),
        "release_command": call("name", "owner"),
    },
    "raftsim.machine.variables": {"put_command": call("default", "app/db", _ITEMS, None, 0)},
    "raftsim.node.requests": {"Command": call(b""), "Query": call(("get", "default", "app/db"), stale=True)},
    "raftsim.sim.world": {
        "World": call(3, seed=7, disk=None),
        "World.alive": None,
        "World.leader": call(_SELF),
        "World.run": call(_SELF, 1),
        "World.run_until": call(_SELF, bool, 10),
        "World.ask": call(_SELF, "n1", None),
        "World.crash": _SERVER,
        "World.restart": _SERVER,
        "World.readdress": _SERVER,
        "World.disk": _SERVER,
    },
    "raftsim.sim.disk": {"DiskModel": call(form="bytes"), "BYTES": None},
    "raftsim.sim.clients": {
        "Load": call(clients=8),
        "Clients": call(None, None, seed=7),
        "Clients.stop": call(_SELF),
        "Clients.idle": None,
        "Clients.history": call(_SELF),
    },
    "raftsim.swarm.run": {"play": call(7, keep_copies=False)},
}
