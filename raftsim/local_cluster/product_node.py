"""A node that runs another product's server and presents it to raftsim as if it were a raftsim server."""

import json
import os
import re
import shutil
import socket
import subprocess
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from functools import cache
from http.client import HTTPException
from math import ceil
from pathlib import Path
from typing import Any, ClassVar, Final, NamedTuple, cast

from raftsim.agent.process import DEAD, RUNNING, ProcessId
from raftsim.base import system
from raftsim.base.child_interpreter import python_command
from raftsim.local_cluster.atomic_files import write_atomically
from raftsim.local_cluster.cluster_spec import BACKEND_HOST, ClusterSpec, NodePlan, with_dotted_keys
from raftsim.local_cluster.credentials import NO_CREDENTIALS, Credentials
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import STATUS_TIMEOUT_S, ClusterNode
from raftsim.local_cluster.relay import Relay
from raftsim.machine.acl_commands import is_uuid
from raftsim.network.addresses import LOOPBACK
from raftsim.raft.roles import CANDIDATE, LEADER, PRE_CANDIDATE
from raftsim.server.status_types import ServerStatus

Response = tuple[int, bytes]  # a response's status and body

FAILURES: Final = (OSError, HTTPException, ValueError, LookupError, TypeError)  # a missing or unexpected response
PATIENCE_S: Final = 60.0  # how long a product may take to form its cluster or add a server
REQUEST_S: Final = 15.0  # longer than any supported product waits for a leader
PROBE_KEY: Final = "raftsim/probe"  # a key that raftsim deletes to check that a majority is responding
_RETRY_S: Final = 0.1
_SNAPSHOT_INTERVAL: Final = "100ms"  # By default, a product may not check its snapshot threshold for minutes.
# Other variables could point to proxies, cloud accounts, or real clusters.
_INHERITED: Final = ("PATH", "HOME", "TMPDIR", "TZ")
_NO_TELEMETRY: Final = {"CHECKPOINT_DISABLE": "1", "OPTOUT_LICENSE_REPORTING": "true"}


class Member(NamedTuple):
    id: str
    address: str
    voter: bool


class ApiRequest(NamedTuple):
    """An HTTP request. `body` is encoded as JSON, unless it's None."""

    method: str
    path: str
    body: object = None


class SnapshotKeys(NamedTuple):
    """A product's dotted configuration keys for snapshots. `interval` is "" if it checks after every entry."""

    threshold: str
    trailing: str
    interval: str = ""

    def config(self, snapshot_threshold_entries: int = 0, trailing_entries: int = 0) -> dict[str, Any]:
        """Return the configuration for these values. A value of 0 keeps the product's default."""
        values: dict[str, Any] = {self.threshold: snapshot_threshold_entries, self.trailing: trailing_entries}
        if snapshot_threshold_entries and self.interval:
            values[self.interval] = _SNAPSHOT_INTERVAL
        return {key: value for key, value in values.items() if value}


class RaftState(NamedTuple):
    """The Raft state that a server reports about itself.

    `leader` is a server ID, or None if there's no leader. `members` is empty if the server doesn't report them.
    """

    role: str
    term: int
    leader: str | None
    members: tuple[Member, ...]
    commit_index: int
    applied_index: int
    last_log_index: int
    last_log_term: int
    serves: bool = True  # False for a leader that isn't ready for clients


class ProductNode(ClusterNode, ABC):
    """The base class for product adapters.

    `nodes` returns all nodes in the cluster. Methods that query the server may raise any exception in FAILURES.
    """

    runs_product = True
    product: ClassVar[str]  # the product's key in the registry
    version_banner: ClassVar[str]  # the start of the --version output, case-insensitive
    ids_are_names: ClassVar[bool] = False  # operators identify servers by name
    cli: ClassVar[str] = ""  # the CLI's executable, if it's separate from the server's
    name_suffix: ClassVar[str] = ""  # the CLI appends this to a server's name
    arguments: ClassVar[tuple[str, ...]]  # the arguments before the configuration filename
    raft_subdir: ClassVar[str]  # relative to the data directory
    snapshot_installed: ClassVar[bytes]  # a pattern for the log line about installing the leader's snapshot
    paths: ClassVar[tuple[str, ...]] = ()  # the Nomad API path prefixes that the product serves
    lacks: ClassVar[tuple[str, ...]] = ()  # unsupported steps and conditions, as named in scenario/live/on_product.py
    # The product can be up to this many times slower than raftsim with the same election timeouts.
    slack: ClassVar[float] = 5.0

    def __init__(
        self, plan: NodePlan, directory: Path, spec: ClusterSpec, nodes: Callable[[], Iterable[ClusterNode]]
    ) -> None:
        super().__init__(plan, directory, tied=True)
        self.spec = spec
        self.relay: Relay | None = None
        self.has_moved = False  # if so, its configuration doesn't list the other servers
        self.auto_unseal = True  # if False, a server that starts sealed stays sealed until `unseal` is called
        self.auto_join = True  # if False, a server that can be joined with a command waits for that command
        self._nodes = nodes
        self._follower_term = 0  # the term before it started campaigning; a pre-vote doesn't increase it
        self._first_seen: dict[str, tuple[object, int]] = {}

    # Methods for adapters to implement

    @abstractmethod
    def configuration(self) -> dict[str, Any]:
        """Return the contents of the configuration file for the next start."""

    @abstractmethod
    def raft_state(self, timeout_s: float) -> RaftState: ...

    @abstractmethod
    def get(self, key: str, timeout_s: float = REQUEST_S) -> tuple[str | None, int]:
        """Return a key's value and version using the product's strongest read, or (None, 0) if it doesn't exist."""

    @abstractmethod
    def put(self, key: str, value: str, version: int | None, timeout_s: float = REQUEST_S) -> int:
        """Write a key if its version matches or `version` is None. Return the new version, or 0 on a mismatch."""

    @abstractmethod
    def delete(self, key: str, timeout_s: float = REQUEST_S) -> None: ...

    @abstractmethod
    def write_request(self, key: str, value: str) -> ApiRequest:
        """Return the simplest request that writes a key, for a user to repeat with curl."""

    @abstractmethod
    def removal_request(self, id: str) -> ApiRequest:
        """Return the request that removes a member."""

    def remove(self, id: str) -> Response:
        return self.request(*self.removal_request(id))

    @abstractmethod
    def transfer(self, id: str) -> Response: ...

    def promote(self, id: str) -> Response:
        """Wait for autopilot to promote the server to a voter."""
        return self.await_member(id, voter=True)

    def join(self, other: NodePlan) -> Response:
        """Give this server the address of another server to join."""
        return 501, f"{self.product} doesn't support joining {other.name} by address".encode()

    def prepare(self) -> None:
        """Get a newly started server ready. This is retried until it doesn't raise."""
        self.raft_state(STATUS_TIMEOUT_S)

    def unseal(self) -> None:
        """Unseal the server, if the product has seals. This is retried until it doesn't raise."""

    @abstractmethod
    def client_environment(self) -> dict[str, str]:
        """Return the environment variables that point the product's CLI at this server."""

    def server_environment(self) -> dict[str, str]:
        """Return the environment variables that the server needs, besides the ones that it inherits."""
        return {}

    def listed_id(self) -> str:
        """Return the ID that the product's CLI knows this server by. Raises LookupError if it doesn't have one yet."""
        return self.plan.id

    @property
    @abstractmethod
    def uses_pre_vote(self) -> bool: ...

    @classmethod
    @abstractmethod
    def snapshot_keys(cls, program: str) -> SnapshotKeys | None:
        """Return the keys that configure snapshots, or None if this program's version doesn't have them."""

    @classmethod
    def accepts_id(cls, id: str) -> bool:
        """Return whether a server can be configured with this ID."""
        return is_uuid(id)

    @classmethod
    def election_s(cls, requested_s: float) -> float:
        """Return the supported minimum election timeout that best fits `requested_s`. The maximum is twice as long."""
        return min(10, ceil(requested_s))  # hashicorp/raft uses multiples of 1 s

    @classmethod
    def heartbeat_s(cls, requested_s: float, election_s: float) -> float:  # noqa: ARG003 - only etcd has a setting
        """Return the supported heartbeat interval that best fits `requested_s`, given the minimum election timeout."""
        return election_s / 10

    @classmethod
    @cache
    def version(cls, program: str) -> str:
        """Return the program's version. Raises ClusterError if the program isn't this product."""
        with suppress(OSError, ValueError, subprocess.SubprocessError):
            output = subprocess.check_output([program, "--version"], env=_environment(), text=True, timeout=PATIENCE_S)
            if match := re.match(rf"(?i){re.escape(cls.version_banner)}\D+(\d+\.\d+\.\d+)", output):
                return match[1]
        raise ClusterError(
            f"{program} doesn't appear to be {cls.product}: unexpected output from '{program} --version'"
        )

    # Process management

    @property
    def raft_dir(self) -> Path:
        return Path(self.plan.data_dir, self.raft_subdir)

    @property
    def faults_path(self) -> Path:
        return self.directory / "faults.json"

    @property
    def peer_host(self) -> str:
        """The address on which the server listens for its peers."""
        return BACKEND_HOST if self.spec.relays else LOOPBACK

    @property
    def is_initial(self) -> bool:
        """Whether this is one of the servers that bootstrap the cluster."""
        return [*self._nodes()].index(self) < self.spec.nodes

    @property
    def peers(self) -> list[ProductNode]:
        return [node for node in self._nodes() if isinstance(node, ProductNode) and node is not self]

    def launch(self) -> None:
        self.discard_powered_off_process()
        # Fail if the port is in use. Otherwise, requests could go to the user's own server.
        socket.create_server((LOOPBACK, self.plan.http_port)).close()
        Path(self.plan.data_dir).mkdir(mode=0o700, exist_ok=True)
        self.write_config(with_dotted_keys(self.configuration(), self.spec.config))
        self.wait(0)
        self._first_seen = {}
        relay = Relay(self, self._nodes) if self.spec.relays else None
        command = [self.spec.program, *self.arguments, str(self.directory / "agent.json")]
        with self.log_path.open("ab") as log:
            self._log_start = log.tell()
            self._child = subprocess.Popen(
                python_command("raftsim.base.system:exec_with_parent", os.getpid(), command),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env=_environment() | self.server_environment(),
                start_new_session=True,
            )
        write_atomically(self.directory / "pid", f"{ProcessId.of(self._child.pid)}\n")
        self.relay = relay
        if relay is not None:
            relay.start()

    def await_ready(self, deadline: float) -> None:
        self.retry(self.prepare, "didn't become ready", deadline - time.monotonic())
        if not self.sockets():  # relays couldn't identify its connections, and it would outlive raftsim
            raise ClusterError(
                f"{self.spec.program} runs its server in a separate process or with extra capabilities (setcap); "
                "pass -on a plain copy of the actual binary"
            )

    def abandon(self) -> None:
        if self._child is not None and self._child.poll() is None:
            system.signal_group(self._child.pid, system.SIGKILL)  # the program may be a script with a child
        super().abandon()

    def await_formed(self) -> None:
        """Wait until all nodes are voters and this one accepts writes. Raises ClusterError."""
        for node in (self, *self.peers):
            self.await_member(node.plan.id, voter=True)
        self.retry(self._probe_write, "isn't accepting writes")

    def _probe_write(self) -> None:
        self.put(PROBE_KEY, "-", None)
        self.delete(PROBE_KEY)

    def has_majority(self, timeout_s: float) -> bool:
        """Return whether this server can commit a change within the timeout. The change leaves no data behind."""
        try:
            self.delete(PROBE_KEY, timeout_s)
        except FAILURES:
            return False
        return True

    def wait(self, timeout_s: float) -> bool:
        exited = super().wait(timeout_s)
        if exited and self.relay is not None:
            self.relay.join()
        return exited

    def move_to(self, plan: NodePlan) -> None:
        self.plan = plan
        self.has_moved = True

    def has_data(self) -> bool:
        return self.raft_dir.is_dir()

    def wipe(self) -> None:
        shutil.rmtree(self.plan.data_dir, ignore_errors=True)

    def snapshot_installs(self) -> int:
        """Return how many times the server's log says that it installed a snapshot from a leader."""
        with self.log_path.open("rb") as log:
            return sum(1 for line in log if re.search(self.snapshot_installed, line))

    # The same interface that raftsim's own servers provide

    def status(self, credentials: Credentials, timeout_s: float = STATUS_TIMEOUT_S) -> ServerStatus | None:  # noqa: ARG002
        """Return a status with only the keys that every product can provide, or None if there's no response."""
        try:
            state = self.raft_state(timeout_s)
        except FAILURES:
            return None
        members_at = self._appended_by("members", state.members, state)
        term_at = self._appended_by("term", (state.term, state.last_log_term), state)
        has_committed = state.last_log_term == state.term and state.commit_index >= term_at
        if state.role != CANDIDATE:
            self._follower_term = state.term
        is_pre_candidate = state.role == CANDIDATE and state.term == self._follower_term and self.uses_pre_vote
        status = state._asdict() | {
            "role": PRE_CANDIDATE if is_pre_candidate else state.role,
            "id": self.plan.id,
            "cluster_id": self.product,
            "ready": state.role == LEADER and state.serves and has_committed,
            "autopilot": None,
            "configuration": {
                "index": members_at,
                "committed": bool(state.members) and state.commit_index >= members_at,
                "servers": [{**member._asdict(), "name": member.id} for member in state.members],
            },
        }
        return cast("ServerStatus", status)

    def _appended_by(self, fact: str, value: object, state: RaftState) -> int:
        """Return the last log index at the time `fact` first had this value.

        This approximates the index of the entry that changed it, which no product reports.
        """
        previous, index = self._first_seen.get(fact, (None, 0))
        index = min(index, state.last_log_index) if previous == value else state.last_log_index
        self._first_seen[fact] = value, index
        return index

    def change_faults(self, wishes: Mapping[str, Any], credentials: Credentials) -> dict[str, Any]:  # noqa: ARG002
        """Make the relays reload their faults from `faults_path`, and return the effects so far."""
        if wishes:
            for node in (self, *self.peers):
                if node.relay is not None:
                    node.relay.read_faults()
        effects = dict(self.relay.effects) if self.relay else {}
        links = [[*effect, count] for effect, count in effects.items()]
        return {"links": links, "holds": {}, "disk": {}, "applied_slowly": 0, "messages": 0}

    def blocked(self, credentials: Credentials) -> list[str]:  # noqa: ARG002
        return []

    # Helpers for adapters

    def request(self, method: str, path: str, body: object = None, timeout_s: float = REQUEST_S) -> Response:
        """Send a request. A `body` that isn't bytes is encoded as JSON.

        ConnectionRefusedError means that nothing was sent.
        """
        data = body if body is None or isinstance(body, bytes) else json.dumps(body)
        return self.send(method, path, data, NO_CREDENTIALS, timeout_s)[:2]

    def request_json(
        self, method: str, path: str, body: object = None, timeout_s: float = REQUEST_S, none: int = 0
    ) -> Any:
        """Send a request and return the decoded response, or None if its status code equals `none`."""
        status, content = self.request(method, path, body, timeout_s)
        return None if status == none else decoded(status, content)

    def retry[T](self, function: Callable[[], T], failure: str, within_s: float = PATIENCE_S) -> T:
        """Call `function` until it stops raising FAILURES. Raises ClusterError on timeout or if the server exits.

        A failed request may still have taken effect, so `function` must be idempotent.
        """
        deadline = time.monotonic() + within_s
        while True:
            try:
                return function()
            except FAILURES as error:
                if self.state() == DEAD:
                    raise ClusterError(f"{self.plan.name} {failure}: {self.failure()}") from None
                if time.monotonic() > deadline:
                    raise ClusterError(f"{self.plan.name} {failure}: {error}") from None
            time.sleep(_RETRY_S)

    def leader(self) -> tuple[ProductNode, RaftState]:
        """Return the leader with the highest term, along with its state."""
        states = []
        for node in (self, *self.peers):
            with suppress(*FAILURES):
                if node.state() == RUNNING:
                    states.append((node, node.raft_state(STATUS_TIMEOUT_S)))
        if leaders := [(node, state) for node, state in states if state.role == LEADER]:
            return max(leaders, key=lambda leader: leader[1].term)
        raise LookupError("there's no leader")

    def await_member(self, id: str, *, voter: bool) -> Response:
        """Wait for the leader to add a running server, which it does automatically. Raises ClusterError."""

        def added() -> Response:
            _, state = self.leader()
            if not any(member.id == id and (member.voter or not voter) for member in state.members):
                role = " as a voter" if voter else ""
                raise LookupError(f"the leader hasn't added it{role}")
            return 200, b""

        return self.retry(added, f"gave up waiting for {self.node_of(id).plan.name}")

    def node_of(self, id: str) -> ProductNode:
        return {node.plan.id: node for node in (self, *self.peers)}[id]

    def id_at(self, address: str) -> str | None:
        """Return the ID of the server with this peer address or URL."""
        nodes = self._nodes()
        return next((node.plan.id for node in nodes if node.plan.rpc_address == address.rpartition("/")[2]), None)


def decoded(status: int, content: bytes) -> Any:
    """Decode a JSON response. Returns None for status 204, and raises HTTPException for status 300 and above."""
    if status >= 300:
        raise HTTPException(" ".join([str(status), *content.decode(errors="replace").split()])[:200])
    return None if status == 204 else json.loads(content)


def _environment() -> dict[str, str]:
    return {name: os.environ[name] for name in _INHERITED if name in os.environ} | _NO_TELEMETRY
