"""A cluster as an operator sees it: the CLI, the HTTP API, and the data directories."""

import json
from abc import ABC, abstractmethod
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tests.acceptance.procedures.styles import Admission
from tests.acceptance.procedures.transcript import note
from tests.agent.processes import get, raftsim
from tests.polling import wait_until


class Deployment(ABC):
    """Servers that run as real processes. Subclasses start and stop them.

    `members` lists the servers that the operator intends to be in the cluster.
    """

    has_autopilot: bool

    def __init__(self, raft_protocol: int) -> None:
        self.raft_protocol = raft_protocol
        self.members: list[str] = []
        self.removed_addresses: set[str] = set()
        self.http: dict[str, str] = {}
        self.rpc: dict[str, str] = {}

    @abstractmethod
    def bootstrap(self) -> None:
        """Start n1 to n3 with empty disks, and form a cluster of three voters."""

    @abstractmethod
    def start_new_server(self) -> str:
        """Start an additional server, and return its name."""

    @abstractmethod
    def start(self, name: str) -> None:
        """Start a server with its usual configuration."""

    @abstractmethod
    def kill(self, *names: str) -> None: ...

    @abstractmethod
    def wipe(self, *names: str) -> None:
        """Kill these servers if they're running, and erase their disks."""

    @abstractmethod
    def readdress(self, name: str) -> str:
        """Restart a server at a new address, and return its new name. Only protocol 3 keeps the data."""

    @abstractmethod
    def admission(self, name: str) -> Admission: ...

    @abstractmethod
    def data_dir(self, name: str) -> Path: ...

    @abstractmethod
    def log(self, name: str) -> str: ...

    def query(self, name: str, path: str) -> Any:
        """Return a server's JSON response, or None if the request fails."""
        try:
            code, body = get(self.http[name], path)
        except OSError:
            return None
        return json.loads(body) if code == 200 else None

    def status(self, name: str) -> dict[str, Any]:
        return wait_until(lambda: self.query(name, "/v1/raftsim/status"))

    def configuration(self) -> dict[str, Any]:
        """Return the committed Raft configuration."""

        def read_if_committed() -> Any:
            configuration = self.query(self.members[0], "/v1/raftsim/members")
            return configuration if configuration and configuration["committed"] else None

        return wait_until(read_if_committed)

    def peers(self) -> list[dict[str, Any]]:
        return self.configuration()["servers"]

    def peer_addresses(self) -> list[str]:
        return sorted(peer["address"] for peer in self.peers())

    def is_voter(self, name: str) -> bool:
        """Return whether the server votes with its current disk."""
        server_id = self.status(name)["id"]
        return any(peer["id"] == server_id and peer["voter"] and not peer["returning"] for peer in self.peers())

    def leader(self) -> str:
        return wait_until(lambda: [name for name in self.members if self.status(name)["role"] == "leader"])[0]

    def run(self, *arguments: str, via: str = "") -> str | None:
        """Run a command against a member, and return its output, or None if it fails."""
        via = via or self.members[0]
        result = raftsim(*arguments, env={"NOMAD_ADDR": f"http://{self.http[via]}"})
        note(f"{via}$ raftsim {' '.join(arguments)}\n{result.stdout[:200]}{result.stderr}".rstrip())
        return None if result.returncode else result.stdout

    def run_until(self, is_done: Callable[[], object], *arguments: str) -> None:
        """Repeat a command until it has taken effect. An election can interrupt any command on a busy host."""
        wait_until(lambda: is_done() or (self.run(*arguments) is not None and is_done()))

    def admit(self, name: str) -> None:
        """Add a running server with an empty disk to the configuration."""
        address = self.rpc[name]

        def is_member() -> bool:
            return address in self.peer_addresses()

        match self.admission(name):
            case Admission.RETRY_JOIN:
                wait_until(is_member)
            case Admission.SERVER_JOIN:
                self.run_until(is_member, "server", "join", address)
            case Admission.ADD_PEER:
                id_flag = [f"-peer-id={self.status(name)['id']}"] if self.raft_protocol == 3 else []
                self.run_until(is_member, "operator", "raft", "add-peer", f"-peer-address={address}", *id_flag)
        self.members.append(name)
        self.removed_addresses.discard(address)

    def promote(self, name: str) -> None:
        address_flag = f"-peer-address={self.rpc[name]}"
        self.run_until(lambda: self.is_voter(name), "operator", "raft", "promote-peer", address_flag)

    def add_voter(self, name: str) -> None:
        self.admit(name)
        self.promote(name)

    def remove_peer(self, address: str) -> None:
        self.run_until(
            lambda: address not in self.peer_addresses(), "operator", "raft", "remove-peer", f"-peer-address={address}"
        )
        self.removed_addresses.add(address)

    def wait_for_members(self) -> None:
        """Wait until the intended members, and no other servers, are voters in one history."""
        wait_until(lambda: self.peer_addresses() == sorted(self.rpc[name] for name in self.members))
        for name in self.members:
            wait_until(lambda name=name: self.is_voter(name) and self.status(name)["leader"])
        # For releases before 0.4.0, the history is the cluster ID.
        statuses = [self.status(name) for name in self.members]
        assert len({status.get("history_id", status["cluster_id"]) for status in statuses}) == 1

    def note_logs(self) -> None:
        for name, address in self.rpc.items():
            note(f"--- {name} at {address}\n{self.log(name)}")
