"""A cluster's plan: the names, IDs, ports, and directories of its nodes, as stored in `cluster.json`."""

import json
import os
import secrets
import uuid
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any

from raftsim.agent import ConfigError
from raftsim.agent.config_values import MAX_SERVERS, format_duration
from raftsim.agent.formats.document import MAX_FILE_BYTES
from raftsim.agent.free_ports import free_ports
from raftsim.agent.server_files import NODE_ID, read_node_id
from raftsim.base.input.nesting import load_json
from raftsim.base.input.size import read_file
from raftsim.local_cluster.atomic_files import write_atomically
from raftsim.local_cluster.errors import ClusterError, NoCluster
from raftsim.network.addresses import HTTP_PORT, LOOPBACK, MAX_PORT, RPC_PORT, join_address
from raftsim.raft.config import Server
from raftsim.raft.settings import Settings
from raftsim.server.cluster_id import new_cluster_id
from raftsim.server.storage.file_system import OS_FILES

MAX_SERVERS_EVER = 100  # in one cluster, including the deleted ones
PORT_STEP = 10  # node i listens on the base ports + 10 * (i - 1)
MACHINE = "raftsim.machine"  # the agent configuration key for the state machine
BACKEND_HOST = "127.0.0.2"  # the address on which another product's server listens for peers (see relay.py)
_FILE = "cluster.json"
INCOMPLETE = "incomplete"  # marks a directory without a plan as unwanted, unlike one that has lost its plan
_DEFAULTS = Settings()


@dataclass(frozen=True, slots=True)
class ClusterSpec:
    """The options for a new cluster.

    A port of 0 means any free port. If `data_dir` is None, data is stored in the cluster's directory.
    """

    nodes: int = 3
    http_port: int = HTTP_PORT
    rpc_port: int = RPC_PORT
    raft_protocol: int = 2
    data_dir: str | None = None
    faults: bool = False
    tls: bool = False  # uses certificates generated for this cluster
    acl: bool = False
    autopilot: bool = False  # off by default, because it would undo faults that the user injects
    election_timeout_min_s: float = _DEFAULTS.election_timeout_min_s
    election_timeout_max_s: float = _DEFAULTS.election_timeout_max_s
    heartbeat_interval_s: float = _DEFAULTS.heartbeat_interval_s
    names: tuple[str, ...] = ()  # names for the first nodes; the rest are numbered n1, n2, and so on
    config: Mapping[str, Any] = field(default_factory=dict)  # extra settings for every agent, by dotted key
    program: str = ""  # another product's server to run instead of raftsim's (see products/)
    pre_vote: bool = True  # only applies to `program`
    relays: bool = True  # whether the peer traffic of `program` passes through relays, which can inject link faults
    ids: Mapping[str, str] = field(default_factory=dict)  # server IDs by name; the rest are generated

    @property
    def machine(self) -> str:
        """The name of the custom state machine, or "" for the default one that stores Nomad variables."""
        return str(self.config.get(MACHINE, ""))

    def name_of(self, number: int) -> str:
        return self.names[number - 1] if number <= len(self.names) else f"n{number}"


@dataclass(frozen=True, slots=True)
class NodePlan:
    name: str
    id: str
    http_port: int
    rpc_port: int
    data_dir: str
    gossip_port: int = 0  # only used by other products

    @property
    def http_address(self) -> str:
        return join_address(LOOPBACK, self.http_port)

    @property
    def rpc_address(self) -> str:
        return join_address(LOOPBACK, self.rpc_port)


@dataclass(frozen=True, slots=True)
class Plan:
    """A cluster's nodes. The initial servers come first, and the rest were added later.

    `cluster_id` is "" if the servers choose the ID themselves.
    """

    spec: ClusterSpec
    nodes: tuple[NodePlan, ...]
    cluster_id: str = ""
    deleted: tuple[NodePlan, ...] = ()  # Other servers and the history still know their names, IDs, and addresses.
    joining: str = ""  # the server that a command has begun to add as a voter (see resize.py)
    leaving: str = ""  # the server that a command has begun to remove

    @property
    def initial_nodes(self) -> tuple[NodePlan, ...]:
        """The initial servers that haven't been deleted."""
        return self.nodes[: self.spec.nodes - len(self._deleted_initial_nodes)]

    @property
    def all_nodes(self) -> tuple[NodePlan, ...]:
        """Every server that the cluster has ever had. The first `spec.nodes` are the initial servers."""
        return tuple(dict.fromkeys((*self._deleted_initial_nodes, *self.nodes, *self.deleted)))

    @property
    def _deleted_initial_nodes(self) -> list[NodePlan]:
        names = {self.spec.name_of(number) for number in range(1, self.spec.nodes + 1)}
        return [node for node in self.deleted if node.name in names]

    def agent_config(self, node: NodePlan, *, may_bootstrap: bool = True) -> dict[str, Any]:
        """Return a node's agent configuration. Without `may_bootstrap`, even an initial server only joins."""
        spec = self.spec
        server: dict[str, Any] = {"enabled": True, "raft_protocol": spec.raft_protocol}
        bootstrap: dict[str, Any] = {"cluster_id": self.cluster_id} if self.cluster_id else {}
        if may_bootstrap and node in self.initial_nodes:
            server["bootstrap_expect"] = len(self.initial_nodes)
            bootstrap["servers"] = [
                {"id": peer.id, "address": peer.rpc_address, "name": peer.name} for peer in self.initial_nodes
            ]
        else:
            bootstrap["join"] = True
        config: dict[str, Any] = {
            "name": node.name,
            "data_dir": node.data_dir,
            "ports": {"http": node.http_port, "rpc": node.rpc_port},
            "server": server,
            **({"acl": {"enabled": True}} if spec.acl else {}),
            "raftsim": {
                **bootstrap,
                "election_timeout_min": format_duration(spec.election_timeout_min_s),
                "election_timeout_max": format_duration(spec.election_timeout_max_s),
                "heartbeat_interval": format_duration(spec.heartbeat_interval_s),
                "faults": spec.faults,
                "autopilot": spec.autopilot,
            },
        }
        return with_dotted_keys(config, spec.config)

    def with_added_node(
        self, directory: Path, name: str = "", raft_protocol: int | None = None, *, ids_are_names: bool = False
    ) -> Plan:
        """Return the plan with a new node, which is numbered unless `name` is given. Raises ClusterError."""
        ordinal = len(self.all_nodes) + 1
        if len(self.nodes) >= MAX_SERVERS:
            raise ClusterError(f"a cluster can have at most {MAX_SERVERS} servers")
        if ordinal > MAX_SERVERS_EVER:
            raise ClusterError(f"a local cluster can have at most {MAX_SERVERS_EVER} servers, including deleted ones")
        ports = _ports(replace(self.spec, nodes=ordinal))[-1]
        name = name or self.spec.name_of(ordinal)
        if any(node.name == name for node in self.all_nodes):
            raise ClusterError(f"a server named {name} already exists")
        spec = replace(self.spec, raft_protocol=raft_protocol or self.spec.raft_protocol)
        added = _node(spec, directory, name, ports, ids_are_names=ids_are_names)
        return replace(self, nodes=(*self.nodes, added))

    def without(self, name: str) -> Plan:
        """Return the plan in which a node is deleted, and no change to it is unfinished."""
        return replace(
            self,
            nodes=tuple(node for node in self.nodes if node.name != name),
            deleted=(*self.deleted, *(node for node in self.nodes if node.name == name)),
            joining="" if self.joining == name else self.joining,
            leaving="" if self.leaving == name else self.leaving,
        )

    def with_new_rpc_port(self, name: str, port: int = 0) -> Plan:
        """Return the plan with a new RPC port for one node. Pass 0 to use any free port. Raises ClusterError."""
        if self.spec.raft_protocol == 2:
            raise ClusterError(
                "can't change a server's address with raft_protocol 2, because the address is also its ID"
            )
        rpc_port = port or free_ports(LOOPBACK, 1)[0]
        moved = partial(replace, rpc_port=rpc_port, gossip_port=_gossip_port(self.spec))
        nodes = (moved(node) if node.name == name else node for node in self.nodes)
        return replace(self, nodes=tuple(nodes))

    def save(self, directory: Path) -> None:
        write_atomically(directory / _FILE, json.dumps(asdict(self), indent=2) + "\n", is_durable=True)


def with_dotted_keys(config: dict[str, Any], values: Mapping[str, Any]) -> dict[str, Any]:
    """Set values such as `{"server.raft_protocol": 3}` in a nested configuration, and return that configuration."""
    for key, value in values.items():
        *blocks, name = key.split(".")
        section = config
        for block in blocks:
            section = section.setdefault(block, {})
        section[name] = value
    return config


def make_plan(spec: ClusterSpec, directory: Path, *, ids_are_names: bool = False) -> Plan:
    """Choose the names, IDs, ports, and directories for `spec`. Raises ClusterError if that isn't possible."""
    if not 1 <= spec.nodes <= MAX_SERVERS:
        raise ClusterError(f"a cluster must have 1 to {MAX_SERVERS} servers, got {spec.nodes}")
    if spec.raft_protocol not in {2, 3}:
        raise ClusterError(f"raft_protocol must be 2 or 3, got {spec.raft_protocol}")
    ports = enumerate(_ports(spec), start=1)
    nodes = tuple(
        _node(spec, directory, spec.name_of(number), pair, ids_are_names=ids_are_names) for number, pair in ports
    )
    return Plan(spec, nodes, _cluster_id(spec, nodes))


def _cluster_id(spec: ClusterSpec, nodes: Sequence[NodePlan]) -> str:
    """Return the cluster ID for the servers' configuration. Generate a new ID unless their data already has one."""
    # A lone server must generate a new ID whenever it's wiped, because it then bootstraps a new cluster.
    if spec.program or len(nodes) == 1:
        return ""
    if any(os.path.exists(node.data_dir) for node in nodes):
        from raftsim.local_cluster.stored_cluster_id import stored_cluster_id  # noqa: PLC0415 - only for existing data

        if (stored := stored_cluster_id([Path(node.data_dir) for node in nodes])) is not None:
            return stored
    return new_cluster_id([Server(node.id, node.rpc_address) for node in nodes], secrets.token_hex(8))


def _node(spec: ClusterSpec, directory: Path, name: str, ports: tuple[int, int], *, ids_are_names: bool) -> NodePlan:
    root = Path(spec.data_dir) if spec.data_dir else directory
    http_port, rpc_port = ports
    data_dir = root / name if spec.data_dir else root / name / "data"
    id = join_address(LOOPBACK, rpc_port) if spec.raft_protocol == 2 else _uuid(data_dir)
    id = spec.ids.get(name, name if ids_are_names else id)
    return NodePlan(name, id, http_port, rpc_port, str(data_dir), _gossip_port(spec))


def _gossip_port(spec: ClusterSpec) -> int:
    return free_ports(LOOPBACK, 1)[0] if spec.program else 0


def has_plan(directory: Path) -> bool:
    return (directory / _FILE).exists()


def is_incomplete(directory: Path) -> bool:
    """Return whether a command has begun to create or delete the cluster, and hasn't finished."""
    with suppress(OSError):
        names = os.listdir(directory)
        return _FILE not in names and (not names or INCOMPLETE in names)
    return False


def mark_incomplete(directory: Path) -> None:
    """Decide the cluster's deletion in one step, which needs no free space."""
    with suppress(OSError):  # A cluster can also be deleted if its plan is missing.
        (directory / _FILE).replace(directory / INCOMPLETE)


def load_plan(directory: Path) -> Plan:
    """Load the plan from `directory`. Raises ClusterError if it's missing or corrupt."""
    path = directory / _FILE
    advice = f". To delete the cluster, run 'raftsim cluster destroy -name={directory.name}'"
    try:
        document = load_json(read_file(path, MAX_FILE_BYTES))
        spec = {**document["spec"], "names": tuple(document["spec"].get("names", ()))}
        nodes = tuple(NodePlan(**node) for node in document["nodes"])
        deleted = tuple(NodePlan(**node) for node in document.get("deleted", ()))
        names = {key: document.get(key, "") for key in ("cluster_id", "joining", "leaving")}
        return Plan(ClusterSpec(**spec), nodes, deleted=deleted, **names)
    except OSError as error:
        if is_incomplete(directory):
            raise NoCluster(
                f"cluster {directory.name} is incomplete, because a command didn't finish creating or deleting it. "
                f"To create it, run 'raftsim cluster start -name={directory.name}'"
            ) from None
        raise ClusterError(f"{path}: {error.strerror}{advice if directory.is_dir() else ''}") from None
    except (ValueError, TypeError, KeyError, AttributeError) as error:
        raise ClusterError(f"{path}: corrupt file: {error}{advice}") from None


def _ports(spec: ClusterSpec) -> list[tuple[int, int]]:
    free = iter(free_ports(LOOPBACK, 2 * spec.nodes))
    pairs = []
    for offset in range(0, PORT_STEP * spec.nodes, PORT_STEP):
        http_port = spec.http_port + offset if spec.http_port else next(free)
        rpc_port = spec.rpc_port + offset if spec.rpc_port else next(free)
        pairs.append((http_port, rpc_port))
    ports = [port for pair in pairs for port in pair]
    if min(ports) < 1:
        raise ClusterError("port numbers must be positive")
    if max(ports) > MAX_PORT:
        kind = "HTTP" if max(ports) == pairs[-1][0] else "RPC"
        raise ClusterError(f"{kind} port {max(ports)} is out of range; choose a lower base port")
    if len(set(ports)) < len(ports):
        raise ClusterError(
            f"base ports {spec.http_port} (HTTP) and {spec.rpc_port} (RPC) would assign the same port twice"
        )
    return pairs


def _uuid(data_dir: Path) -> str:
    try:
        return read_node_id(data_dir / "server" / NODE_ID, OS_FILES) or str(uuid.uuid4())
    except ConfigError as error:
        raise ClusterError(str(error)) from None
