"""The cluster states for the cases. Each one is built of real servers at its first use."""

import json
from collections.abc import Callable
from pathlib import Path
from threading import Lock
from typing import Any, Final

from raftsim.local_cluster.catching_up import await_caught_up
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec, NodePlan
from tests.http.cases.match import Mismatch, expect
from tests.http.cases.wire import Answer, ask
from tests.polling import PATIENCE_S, TimedOut, wait_until

DEAD: Final = "n3"
_POLICIES: Final = {  # rules of the tokens that cases name
    "operator_read": 'operator { policy = "read" }',
    "operator_write": 'operator { policy = "write" }',
    "operator_snapshot_save": 'operator { capabilities = ["snapshot-save"] }',
    "agent_read": 'agent { policy = "read" }',
    "agent_write": 'agent { policy = "write" }',
    "node_read": 'node { policy = "read" }',
}


class Unavailable(AssertionError):
    """The state cannot be built."""


class World:
    """One cluster in one state. `names`: values that cases may use, besides the names of servers."""

    ask = staticmethod(ask)

    def __init__(self, cluster: LocalCluster) -> None:
        self.cluster = cluster
        self.names: dict[str, str] = {}
        self.donor = self  # the source of restored snapshots
        self._dead: set[str] = set()
        self._leader = ""  # the last known one
        self.leader()

    # servers

    def address(self, to: str) -> str:
        """The HTTP address of the `leader`, a `follower`, or `any` live server, if possible a follower."""
        if to != "any":
            return self.server(to).http_address
        leader = self.leader()
        return next((node for node in self._alive() if node is not leader), leader).http_address

    def server(self, who: str) -> NodePlan:
        """The current or last `leader`, the first live `follower`, the `other_follower`, or the `dead` server."""
        plans = {node.name: node for node in self.cluster.plan.nodes}
        if who == "dead":
            return plans[DEAD]
        leader = self.leader()
        if who == "leader":
            return leader
        followers = [node for node in self._alive() if node is not leader]
        return followers[{"follower": 0, "other_follower": 1}[who]]

    def leader(self) -> NodePlan:
        if not self._find_leader() and 2 * len(self._alive()) > len(self.cluster.plan.nodes):
            until(self._find_leader, "there is a leader")  # after a recent transfer of leadership
        return self.cluster.nodes[self._leader].plan

    def _find_leader(self) -> bool:
        leader = self._leader_now()
        self._leader = leader or self._leader
        return leader is not None

    def _leader_now(self) -> str | None:
        if self._leader:  # Every case needs the leader several times, and querying all servers is slow.
            last_known = self.cluster.nodes[self._leader].status(self.cluster.credentials)
            if last_known and last_known["role"] == "leader":
                return self._leader
        return next((status.name for status in self.cluster.status() if status.role == "leader"), None)

    def await_health(self) -> None:
        until(lambda: self.request("GET /v1/operator/autopilot/health").status == 200, "all servers are healthy")

    def _alive(self) -> list[NodePlan]:
        return [node for node in self.cluster.plan.nodes if node.name not in self._dead]

    # changes

    def request(self, request: str, body: object = None, *, to: str = "leader", token: str = "") -> Answer:
        method, target = request.split(" ", 1)
        headers = {"X-Nomad-Token": token} if token else {}
        return self.ask(self.address(to), method, target, headers, None if body is None else json.dumps(body).encode())

    def read(self, path: str, *, to: str = "leader") -> Any:
        """Return the JSON at `path`. Raises Mismatch if the request fails."""
        answer = self.request(f"GET {path}", to=to)
        expect(answer.status == 200, f"the status of {path}", answer, 200)
        return answer.value()

    def kill(self, *names: str) -> None:
        for name in names:
            self.cluster.kill(name)
        self._dead.update(names)

    def repair(self) -> None:
        """Re-add the servers that a case removed. Dead servers become non-voters."""

        def whole() -> bool:
            voters = {server["id"]: server["voter"] for server in self._members()}
            wanted = [
                ("voter" if node.id in voters else "non-voter", node)
                for node in self.cluster.plan.nodes
                if not voters.get(node.id, False) and (node.id not in voters or node.name not in self._dead)
            ]
            for op, node in wanted:
                change = {"op": op, "id": node.id, "address": node.rpc_address}
                self.request("PUT /v1/raftsim/members", {"changes": [change]})
            return not wanted

        until(self._leader_now, "there is a leader")
        until(whole, "the removed servers are members again")

    def _members(self) -> list[dict[str, Any]]:
        found: list[dict[str, Any]] = self.read("/v1/raftsim/members")["servers"]
        return found


def until(condition: Callable[[], object], what: str) -> None:
    """Retry while a server is unreachable or rejects a request. A SchemaError or a missing key fails immediately."""
    try:
        wait_until(condition, what, interval_s=0.05, retry_on=(OSError, Mismatch))
    except TimedOut as error:
        raise Unavailable(str(error)) from error


class States:
    """Builds worlds in `directory`, one for each state and raft protocol, and stops them in the end."""

    def __init__(self, directory: Path, closed_port: int) -> None:
        self._closed_port = closed_port
        self._directory = directory
        self._built: dict[tuple[str, int], World | AssertionError] = {}
        self._locks: dict[tuple[str, int], Lock] = {}
        self._lock = Lock()
        self._clusters: list[LocalCluster] = []

    def world(self, name: str, dialect: int) -> World:
        """The world with this state, built at the first call. If that failed, every call raises its error."""
        key = name, dialect
        with self._lock:
            lock = self._locks.setdefault(key, Lock())
        with lock:
            if key not in self._built:
                try:
                    self._built[key] = _BUILDERS[name](self, dialect)
                except AssertionError as error:
                    self._built[key] = error
            found = self._built[key]
        if isinstance(found, AssertionError):
            raise found
        return found

    def start(self, nodes: int, dialect: int, **blocks: dict[str, Any]) -> World:
        """Start a new cluster and wait for its leader. `blocks` are added to the configuration of its servers."""
        with self._lock:
            directory = self._directory / f"world-{len(self._clusters)}"
            spec = ClusterSpec(nodes, 0, 0, dialect, autopilot=True, config={"raftsim.same_origin": False})
            cluster = LocalCluster.create(directory, spec, tied=True)
            self._clusters.append(cluster)
        for node in cluster.nodes.values():
            config = cluster.plan.agent_config(node.plan)
            node.write_config({**config, **{key: {**config.get(key, {}), **block} for key, block in blocks.items()}})
        cluster.start()
        if not cluster.await_leader(timeout_s=PATIENCE_S):
            raise Unavailable("no leader was elected")
        world = World(cluster)
        world.names["closed_addr"] = f"127.0.0.1:{self._closed_port}"
        if not blocks.keys() & {"acl", "autopilot"}:  # otherwise it needs a token, or may never be healthy
            world.await_health()
        return world

    def close(self) -> None:
        for cluster in self._clusters:
            for node in cluster.nodes.values():
                node.kill()


def _with_one_dead(states: States, dialect: int) -> World:
    # Cases share this world, so it can outlive the minute after which autopilot removes a dead server.
    world = states.start(3, dialect, autopilot={"cleanup_dead_servers": False})
    world.await_health()
    world.request("PUT /v1/operator/raft/transfer-leadership?address=" + world.cluster.plan.nodes[0].rpc_address)
    until(lambda: world.leader().name == "n1", "n1 is the leader")
    world.kill(DEAD)

    def is_noticed() -> bool:
        answers = [world.read("/v1/agent/members", to=who) for who in ("leader", "follower")]
        statuses = [[member["Status"] for member in answer["Members"]].count("alive") for answer in answers]
        return statuses == [2, 2]

    until(is_noticed, "the dead server is noticed")
    return world


def _without_leader(states: States, dialect: int) -> World:
    world = states.start(3, dialect)
    leader = world.leader().name
    others = [node.name for node in world.cluster.plan.nodes if node.name != leader]
    # A healthy follower may still be catching up after its join, and then it would refuse stale reads forever.
    until(lambda: world.read("/.well-known/jwks.json")["keys"], "the leader has created the root key")
    await_caught_up(world.cluster, others[0])
    world.kill(leader, others[1])
    until(lambda: world.read("/v1/status/leader?stale", to="any") == "", "the leader is forgotten")
    return world


def _stranger(states: States, dialect: int) -> World:
    world = states.start(1, dialect, autopilot={"cleanup_dead_servers": False})  # the unknown member must stay
    address = world.names["closed_addr"]
    id = address if dialect == 2 else "11111111-2222-3333-4444-555555555555"
    answer = world.request("PUT /v1/raftsim/members", {"changes": [{"op": "non-voter", "id": id, "address": address}]})
    if answer.status != 200:
        raise Unavailable(f"can't add an unknown server: {answer}")
    return world


def _two(states: States, dialect: int) -> World:
    world, other = states.start(1, dialect), states.start(1, dialect)
    member = other.request("GET /v1/agent/self").value()["member"]
    world.names["other.serf_addr"] = f"{member['Addr']}:{member['Port']}"
    return world


def _three_and_one(states: States, dialect: int) -> World:
    world = states.start(3, dialect)
    world.donor = states.start(1, dialect)
    return world


def _guarded(states: States, dialect: int) -> World:
    world = states.start(1, dialect, acl={"enabled": True})
    answer = world.request("PUT /v1/acl/bootstrap", {})
    if answer.status != 200:
        raise Unavailable(f"no bootstrap token: {answer}")
    secret = world.names["mgmt"] = answer.value()["SecretID"]
    for name, rules in _POLICIES.items():
        policy = {"Name": name.replace("_", "-"), "Rules": rules}
        world.request(f"PUT /v1/acl/policy/{policy['Name']}", policy, token=secret)
        token = {"Name": name, "Type": "client", "Policies": [policy["Name"]]}
        answer = world.request("PUT /v1/acl/token", token, token=secret)
        if answer.status != 200:
            raise Unavailable(f"no token {name}: {answer}")
        world.names[name] = answer.value()["SecretID"]
    return world


def _reset(states: States, dialect: int) -> World:
    world = _guarded(states, dialect)
    directory = Path(world.cluster.plan.nodes[0].data_dir)
    (directory / "server" / "acl-bootstrap-reset").write_text("1")
    return world


_BUILDERS: Final[dict[str, Callable[[States, int], World]]] = {
    "single": lambda states, dialect: states.start(1, dialect),
    "single-waits": lambda states, dialect: states.start(1, dialect),
    "fresh": lambda states, dialect: states.start(1, dialect),
    "negative": lambda states, dialect: states.start(1, dialect),
    "one-connection": lambda states, dialect: states.start(1, dialect, limits={"http_max_conns_per_client": 1}),
    "never-well": lambda states, dialect: states.start(1, dialect, autopilot={"last_contact_threshold": "-1s"}),
    "prometheus": lambda states, dialect: states.start(1, dialect, telemetry={"prometheus_metrics": True}),
    "three": lambda states, dialect: states.start(3, dialect),
    "three-and-one": _three_and_one,
    "one-dead": _with_one_dead,
    "one-left": _with_one_dead,  # where a case makes the dead server leave
    "no-leader": _without_leader,
    "stranger": _stranger,
    "two": _two,
    "acl": _guarded,
    "acl-unbootstrapped": lambda states, dialect: states.start(1, dialect, acl={"enabled": True}),
    "acl-reset": _reset,
}
