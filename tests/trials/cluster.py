"""A cluster of real servers. Each module in `products` fills in what differs between products."""

import json
import os
import shutil
import signal
import subprocess
from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from pathlib import Path
from typing import Any, ClassVar

from tests.trials import certificates, network
from tests.trials.cluster_spec import ClusterSpec
from tests.trials.waiting import SetupError

Json = dict[str, Any]

REQUEST_SECONDS = 3
_SETUP_REQUEST_SECONDS = 20
_SHUTDOWN_SECONDS = 40


@dataclass(eq=False)
class Server:
    index: int
    name: str
    ip: str
    joining: bool = False  # With an empty disk, it joins the existing cluster instead of bootstrapping.
    standalone: bool = False  # It's configured as a separate cluster of one.
    awaits_join_command: bool = False  # Vault only: its configuration doesn't list any peers.
    former_ips: list[str] = field(default_factory=list)
    ids: list[str] = field(default_factory=list)  # Every ID that it has had, oldest first.
    process: subprocess.Popen[bytes] | None = None

    @property
    def running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def remember_id(self, server_id: str | None) -> None:
        if server_id and server_id not in self.ids:
            self.ids.append(server_id)


@dataclass(frozen=True)
class Member:
    """An entry in the Raft configuration. `server` is an index into `Cluster.servers`, or None if none matches."""

    id: str
    address: str
    voter: bool
    leader: bool
    server: int | None


@dataclass(frozen=True)
class Response:
    status: int  # 0 if the server didn't respond.
    document: Any = None

    @property
    def ok(self) -> bool:
        return 200 <= self.status < 300


class Cluster(ABC):
    """Use `products.build_cluster` to create one. Servers exit with the trial's PID namespace."""

    api_port: int
    raft_port: ClassVar[int]
    credential_variable: ClassVar[str]
    database_name: ClassVar[str] = "raft.db"

    def __init__(self, spec: ClusterSpec, directory: Path) -> None:
        self.spec = spec
        self.directory = directory
        self.servers: list[Server] = []
        self.certificates = certificates.generate(directory) if spec.tls else None
        self.scheme = "https" if spec.tls else "http"
        self._tls_context = self.certificates.client_context() if self.certificates else None

    # What each product defines

    @abstractmethod
    def configure(self, server: Server) -> list[str]:
        """Write the server's configuration, and return its command line."""

    @abstractmethod
    def initialize(self) -> None:
        """Do the one-time setup after the initial voters start, such as bootstrapping ACLs."""

    @abstractmethod
    def auth_headers(self) -> dict[str, str]:
        """Return the HTTP headers that authenticate as an administrator."""

    @abstractmethod
    def cli_variables(self, server: Server) -> dict[str, str]:
        """Return the environment variables that point the product's CLI at `server`."""

    @abstractmethod
    def read_id(self, server: Server) -> str | None:
        """Return the ID that the server currently uses, if it can be determined."""

    @abstractmethod
    def members(self, server: Server) -> list[Member]:
        """Return the Raft configuration as `server` reports it, or an empty list on failure."""

    @abstractmethod
    def write(self, server: Server, key: str) -> bool:
        """Write a key through `server`, and return whether the write was acknowledged."""

    @abstractmethod
    def write_large(self, server: Server, key: str, size: int) -> bool:
        """Write a value of about `size` bytes, and return whether the write was acknowledged."""

    @abstractmethod
    def create_reader(self, leader: Server) -> str:
        """Return a value for `credential_variable` that has only the permissions to list the members."""

    @abstractmethod
    def has_replicated(self, server: Server, key: str, leader: Server) -> bool:
        """Return whether the server's local state includes the write of `key`."""

    @abstractmethod
    def remove_member(self, member_id: str, leader: Server) -> bool:
        """Remove a member from the Raft configuration, and return whether the request succeeded."""

    def commits_without_writing(self, server: Server) -> bool:  # noqa: ARG002
        """Return whether Raft commits entries even though the product rejects writes."""
        return False

    def is_sealed(self, server: Server) -> bool:  # noqa: ARG002
        return False

    def unseal(self, server: Server) -> None:  # noqa: B027
        """Unseal the server, if the product has seals."""

    def announce(self, server: Server, *, voter: bool) -> None:  # noqa: B027
        """Tell the cluster about a server that is about to join, if the product requires that."""

    def initialize_standalone(self, server: Server) -> None:  # noqa: B027
        """Do the one-time setup of a server that was started as a separate cluster."""

    # Servers

    def new_server(self, name: str, *, joining: bool = True) -> Server:
        """Allocate an address for a server without starting it."""
        index = len(self.servers)
        server = Server(index, name, network.server_ip(index), joining)
        self.servers.append(server)
        return server

    def add_server(self, name: str, *, voter: bool = True) -> Server:
        """Start a new empty server and make it join. It may still be catching up when this returns."""
        server = self.new_server(name)
        self.announce(server, voter=voter)
        self.start(server)
        self.unseal(server)
        return server

    def start(self, server: Server) -> None:
        """Start the server's process. A Vault server starts sealed."""
        uid = network.server_uid(server.index)
        data = self.data_directory(server)
        data.mkdir(0o700, exist_ok=True)
        os.chown(data, uid, uid)
        network.set_source_address(uid, server.ip)
        # Less frequent garbage collection saves CPU time when many trials run concurrently.
        environment = _base_environment(home=data) | {"GOMAXPROCS": "2", "GOGC": "400"}
        with self.log_path(server).open("ab") as log:
            server.process = subprocess.Popen(
                self.configure(server),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                user=uid,
                group=uid,
                extra_groups=[],
                cwd=self.directory,
                env=environment,
            )

    def stop(self, server: Server) -> None:
        """Shut the server down gracefully, and kill it if that takes too long, as a service manager does."""
        if server.process:
            server.process.terminate()
            try:
                server.process.wait(_SHUTDOWN_SECONDS)
            except subprocess.TimeoutExpired:
                self.kill(server)

    def kill(self, server: Server) -> None:
        if server.process:
            server.process.kill()
            server.process.wait()

    def pause(self, server: Server) -> None:
        assert server.process is not None
        server.process.send_signal(signal.SIGSTOP)

    def resume(self, server: Server) -> None:
        assert server.process is not None
        server.process.send_signal(signal.SIGCONT)

    def wipe(self, server: Server) -> None:
        """Erase the data of a server that isn't running."""
        shutil.rmtree(self.data_directory(server))

    def move(self, server: Server, ip: str | None = None) -> None:
        """Give the server a new address, which takes effect when it next starts."""
        server.former_ips.append(server.ip)
        server.ip = ip or network.moved_ip(server.index)

    def isolate(self, server: Server) -> None:
        """Drop all traffic between the server and its peers. The operator can still reach it."""
        for peer in self.peers(server):
            network.drop(server.ip, peer.ip)
            network.drop(peer.ip, server.ip)

    def peers(self, server: Server) -> list[Server]:
        """Return the other servers that this server's configuration lists."""
        return [] if server.standalone else [peer for peer in self.servers if peer is not server]

    def server_at(self, address: str) -> int | None:
        """Return the index of the server that has, or once had, the host in this URL or `host:port`."""
        host = address.rpartition("/")[2].partition(":")[0]
        return next((server.index for server in self.servers if host in (server.ip, *server.former_ips)), None)

    # Paths and addresses

    def api_url(self, server: Server) -> str:
        return f"{self.scheme}://{server.ip}:{self.api_port}"

    def data_directory(self, server: Server) -> Path:
        return self.directory / f"data{server.index}"

    def log_path(self, server: Server) -> Path:
        return self.directory / f"{server.name}.log"

    def write_config(self, server: Server, config: Json) -> Path:
        path = self.directory / f"config{server.index}.json"
        path.write_text(json.dumps(config))
        return path

    def save_logs(self, destination: Path) -> None:
        destination.mkdir(exist_ok=True)
        for server in self.servers:
            if self.log_path(server).exists():
                shutil.copy(self.log_path(server), destination)

    # Clients

    def cli_environment(self, server: Server) -> dict[str, str]:
        """Return the complete environment of an operator whose CLI points at `server`."""
        return _base_environment(home=self.directory) | self.cli_variables(server)

    def run(self, command: str | list[str], server: Server, *, seconds: float = 90) -> subprocess.CompletedProcess[str]:
        """Run a shell line or an argument list as the operator. A timeout is reported as exit code 124."""
        arguments = ["sh", "-c", command] if isinstance(command, str) else command
        return subprocess.run(
            ["timeout", "--kill-after=5", str(seconds), *arguments],
            env=self.cli_environment(server),
            cwd=self.directory,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            errors="replace",
            check=False,
        )

    def request(
        self, server: Server, method: str, path: str, body: Any = None, *, seconds: float = REQUEST_SECONDS
    ) -> Response:
        """Send an authenticated request to the server's HTTP API."""
        return self.send(server, method, path, body, self.auth_headers(), seconds)

    def require(self, server: Server, method: str, path: str, body: Any = None) -> Any:
        """Send a request that the setup depends on, and return the response's document. Raises SetupError."""
        response = self.request(server, method, path, body, seconds=_SETUP_REQUEST_SECONDS)
        if not response.ok:
            raise SetupError(f"{method} {path} failed with status {response.status}: {response.document}")
        return response.document

    def send(
        self, server: Server, method: str, path: str, body: Any, headers: dict[str, str], seconds: float
    ) -> Response:
        options = {"timeout": seconds, "source_address": (network.HARNESS_IP, 0)}
        if self._tls_context:
            connection = HTTPSConnection(server.ip, self.api_port, context=self._tls_context, **options)
        else:
            connection = HTTPConnection(server.ip, self.api_port, **options)
        try:
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            text = response.read().decode(errors="replace")
        except OSError, HTTPException:
            return Response(0)
        finally:
            connection.close()
        try:
            return Response(response.status, json.loads(text))
        except ValueError:
            return Response(response.status, text)


def _base_environment(home: Path) -> dict[str, str]:
    """Return an environment without the caller's addresses, tokens, or proxies."""
    return {"PATH": os.environ["PATH"], "HOME": str(home), "TZ": "UTC", "CHECKPOINT_DISABLE": "1"}
