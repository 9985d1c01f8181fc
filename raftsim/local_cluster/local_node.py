"""One server in a local cluster, with its files and its process.

DIRECTORY/agent.json    the configuration
DIRECTORY/agent.log     the output from every run
DIRECTORY/pid           the process ID
DIRECTORY/powered-off   the ID of the last process that lost power (see `ClusterNode.power_off`)
DIRECTORY/removed       marks a server that an operator has removed (see removed_servers.py)
"""

import json
import os
import signal
import subprocess
import time
from collections.abc import Mapping, Sequence
from contextlib import closing, suppress
from http.client import HTTPException, HTTPMessage, IncompleteRead
from pathlib import Path
from typing import Any, ClassVar, Final, Protocol

from raftsim.agent.process import DEAD, PAUSED, RUNNING, ProcessId, poll_until
from raftsim.agent.server_files import FAULTS, NODE_ID
from raftsim.base import system
from raftsim.base.log_markers import ERROR_PREFIX, IN_ACTION_LOG, OLD_STOPPING_PREFIX, STARTING, STOPPING_PREFIX
from raftsim.base.mount_points import remove_directory
from raftsim.local_cluster.atomic_files import write_atomically
from raftsim.local_cluster.cluster_spec import NodePlan, with_dotted_keys
from raftsim.local_cluster.credentials import Credentials
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.history import rotate_log
from raftsim.server.status_types import ServerStatus
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.file_system import OS_FILES
from raftsim.server.storage.layout import IDENTITY_FILE, INCARNATION_FILE, SNAPSHOTS, WAL, check_links

KILL_WAIT_S = 10.0
_ORPHAN_WAIT_S: Final = 30.0
_MAX_LOG_BYTES = 10 << 20  # size above which the log is rotated to agent.log.1 on the next start
_TAIL_BYTES = 4096
_TAIL_LINES = 5
CONFIG: Final = "agent.json"
LOG: Final = "agent.log"
POWERED_OFF: Final = "powered-off"
STATUS_TIMEOUT_S: Final = 1.0
_FAULTS: Final = "/v1/raftsim/fault"  # available on servers that run with `-faults`
_FAULTS_TIMEOUT_S: Final = 10.0  # injected slowdowns can delay the response
_ACTIVE_FAULTS_TIMEOUT_S: Final = 2.0
_MAX_BODY_BYTES: Final = 64 << 20  # large enough for a snapshot
_NUMBER: Final = "[0-9]" * 10
_RAFT_FILES: Final = (
    "LOCK",
    f"{IDENTITY_FILE}*",
    f"{INCARNATION_FILE}*",
    "peers.json",
    "peers.info",
    "recovering",
    "recovering.tmp",
    "commit-index.tmp*",
    "peer-protocols.tmp*",
    "durable-end.tmp*",
    f"{_NUMBER}.wal*",
    f"{_NUMBER}-*.snap*",
)


class ChildProcess(Protocol):
    """The part of `Popen` that a node uses."""

    pid: int

    def poll(self) -> int | None: ...
    def wait(self) -> int: ...


class ClusterNode:
    """A node's files and process. A `tied` node exits whenever the process that started it exits, for any reason."""

    runs_product: ClassVar[bool] = False  # true only for a `ProductNode`

    def __init__(self, plan: NodePlan, directory: Path, *, tied: bool) -> None:
        self.plan = plan
        self.directory = directory
        self.starts_new_cluster = False  # if so, no member can be dialing it, and its next launch needn't wait for one
        self._tied = tied
        self._child: ChildProcess | None = None
        self._ready = -1
        self._log_start = 0  # the log offset where the output of `_child` starts

    @property
    def log_path(self) -> Path:
        return self.directory / LOG

    @property
    def faults_path(self) -> Path:
        """The optional file of faults that the server applies at startup."""
        return Path(self.plan.data_dir) / "server" / FAULTS

    @property
    def leadership_path(self) -> Path:
        """The file in which a scenario's server records when it could commit. A wipe doesn't remove it."""
        return self.directory / "leadership.bin"

    @property
    def removal_path(self) -> Path:
        """The file that marks the server as removed by an operator (see removed_servers.py)."""
        return self.directory / "removed"

    @property
    def raft_dir(self) -> Path:
        """The directory that holds the Raft log and snapshots."""
        return Path(self.plan.data_dir) / "server" / "raft"

    def read_config(self) -> dict[str, Any]:
        config: dict[str, Any] = json.loads((self.directory / CONFIG).read_text())
        return config

    def write_config(self, config: dict[str, Any]) -> None:
        self.directory.mkdir(parents=True, exist_ok=True)
        text = json.dumps(config, indent=2) + "\n"
        write_atomically(self.directory / CONFIG, text, mode=0o600, is_durable=True)  # It holds the gossip key.

    def set_peer_protocol(self, peer_protocol: int) -> None:
        """Make the next process use this peer protocol, to emulate an older version of raftsim."""
        self.configure({"raftsim.peer_protocol": peer_protocol})

    def configure(self, values: Mapping[str, Any]) -> None:
        """Make the next process use these values, as in `{"server.raft_protocol": 3}`."""
        self.write_config(with_dotted_keys(self.read_config(), values))

    def set_bootstrap_settings(self, source: Mapping[str, Any]) -> None:
        """Make the next process find its cluster as the configuration `source` specifies."""
        config = self.read_config()
        for block, key in (("server", "bootstrap_expect"), ("raftsim", "servers"), ("raftsim", "join")):
            config[block].pop(key, None)
            if key in source[block]:
                config[block][key] = source[block][key]
        self.write_config(config)

    def has_data(self) -> bool:
        """Look for files, because a wipe leaves mount points and links in place."""
        return (self.raft_dir / IDENTITY_FILE).exists() or any((self.raft_dir / WAL).glob("*.wal"))

    def has_all_files(self) -> bool:
        """Return whether the server has the files that it needs to restart with its data, or may have them."""
        try:
            (self.raft_dir / IDENTITY_FILE).stat()
            return any(path.suffix == ".wal" for path in (self.raft_dir / WAL).iterdir())
        except FileNotFoundError, NotADirectoryError:
            return False
        except OSError:  # Files that can't be listed aren't lost, so they must not be wiped.
            return True

    def has_config(self) -> bool:
        return (self.directory / CONFIG).exists()

    def has_snapshots(self) -> bool:
        return any((self.raft_dir / SNAPSHOTS).glob("*.snap"))

    def move_to(self, plan: NodePlan) -> None:
        """Make the next process use the RPC address in `plan`. The configured list of initial servers is unchanged."""
        config = self.read_config()
        config["ports"]["rpc"] = plan.rpc_port
        config["advertise"] = {"rpc": plan.rpc_address}
        self.write_config(config)
        self.plan = plan

    def write_id(self) -> None:
        """Write the node-id file for a node that only joins, so its agent doesn't generate a different ID."""
        if self.plan.id != self.plan.rpc_address:
            server_dir = Path(self.plan.data_dir) / "server"
            server_dir.mkdir(parents=True, exist_ok=True)
            write_atomically(server_dir / NODE_ID, self.plan.id, is_durable=True)

    def wipe(self) -> None:
        """Delete the Raft log and snapshots. Raises ClusterError on failure."""
        try:
            check_links(self.raft_dir.parent, OS_FILES)
            with suppress(FileNotFoundError):  # a server that hasn't found its cluster has no Raft state
                remove_directory(self.raft_dir, follow=(WAL, SNAPSHOTS), owned=_RAFT_FILES)
        except StorageError as error:
            raise ClusterError(str(error)) from None
        except OSError as error:
            raise ClusterError(f"{error.filename}: {error.strerror}") from None

    def process(self) -> ProcessId | None:
        """Return this node's most recent process, whether or not it's still running."""
        process = read_process(self.directory / "pid")
        if process or self.runs_product or not self._has_lost_pid_file():
            return process
        return next(iter(launched_agents(self.directory.parent, self.plan.name)), None)

    def _has_lost_pid_file(self) -> bool:
        """A server also has no PID file before its first launch, or after an interrupted one (see `await_orphan`)."""
        try:
            return not self.has_config() or (self.log_path.exists() and not _is_locked(self.log_path))
        except OSError:
            return False

    def state(self) -> str:
        """Return RUNNING, PAUSED, or DEAD. A server without power is DEAD."""
        process = self.process()
        state = process.state() if process else DEAD
        return DEAD if state == PAUSED and process == read_process(self.directory / POWERED_OFF) else state

    def is_powered_off(self) -> bool:
        process = read_process(self.directory / POWERED_OFF)
        return process is not None and process == self.process() and process.state() == PAUSED

    def power_off(self) -> None:
        """Suspend the process for good. Raises ClusterError.

        If it exited, the kernel would reset its connections and refuse new ones. So it's only killed when the server is
        started again or the cluster is stopped.
        """
        process = self.process()
        write_atomically(self.directory / POWERED_OFF, f"{process}\n")  # first, so that it's never seen as paused
        if process is None or not process.signal(system.SIGSTOP):
            raise ClusterError(f"{self.plan.name} is not running")
        if not poll_until(lambda: process.state() != RUNNING, KILL_WAIT_S, 0.005):
            raise ClusterError(f"{self.plan.name} (pid {process.pid}) is still running after SIGSTOP")

    def discard_powered_off_process(self) -> None:
        """Free the ports and the files that the server still holds if it has lost power. Raises ClusterError."""
        if self.is_powered_off():
            self.kill()

    def sockets(self) -> set[str]:
        """Return the process's sockets in Linux's `socket:[INODE]` notation."""
        targets = set()
        process = self.process()
        with suppress(OSError), os.scandir(f"/proc/{process.pid if process else 0}/fd") as files:
            for file in files:
                with suppress(OSError):  # the file may have been closed since it was listed
                    targets.add(os.readlink(file.path))
        return {name for name in targets if name.startswith("socket:")}

    def launch(self) -> None:
        """Start the process without waiting for it. The caller must then call `await_ready`."""
        self.discard_powered_off_process()
        self.await_orphan()
        self.removal_path.unlink(missing_ok=True)
        log_path = self.log_path
        if log_path.exists() and log_path.stat().st_size > _MAX_LOG_BYTES:
            rotate_log(log_path.parent)
        arguments = ["agent", f"-config={self.directory / CONFIG}"]
        if self.starts_new_cluster:
            arguments.append("-bootstrap-wait=0s")
        if self._tied:
            arguments.append("-die-with-parent")
        ready, child_fd = os.pipe()
        try:
            with log_path.open("ab") as log:
                self._log_start = log.tell()
                system.fcntl.flock(log, system.fcntl.LOCK_SH)  # See `await_orphan`.
                self._child = self._start_agent(arguments, log.fileno(), child_fd)
                write_atomically(self.directory / "pid", f"{ProcessId.of(self._child.pid)}\n")
                system.fcntl.flock(log, system.fcntl.LOCK_UN)
        except OSError:
            os.close(ready)
            raise
        finally:
            os.close(child_fd)
        self._ready = ready

    def _start_agent(self, arguments: list[str], log_fd: int, ready_fd: int) -> ChildProcess:
        return start_agent(arguments, log_fd, ready_fd)

    def await_orphan(self) -> None:
        """Wait for a server whose launcher was killed before it wrote the PID file. Raises ClusterError or OSError.

        That server has inherited the launcher's lock on its log. It exits when it fails to report that it's ready.
        """
        if not poll_until(lambda: self.state() != DEAD or not _is_locked(self.log_path), _ORPHAN_WAIT_S, 0.05):
            raise ClusterError(
                f"{self.plan.name} is still running from an interrupted start. Kill the process whose command line has "
                f"{self.directory / CONFIG}, and try again"
            )

    def await_ready(self, deadline: float) -> None:
        """Wait until the server accepts requests. Raises ClusterError if it isn't ready by `deadline`."""
        line = _read_line(self._ready, deadline)
        os.close(self._ready)
        self._ready = -1
        if line is None:
            raise ClusterError(f"{self.plan.name} didn't become ready: {self.failure()}")
        if not line:
            raise ClusterError(f"{self.plan.name} failed to start: {self.failure()}")

    def abandon(self) -> None:
        """Stop a process that `launch` started."""
        if self._ready >= 0:
            os.close(self._ready)
            self._ready = -1
        self.kill()

    def kill(self) -> bool:
        """Kill the process and wait for it to exit. Return False if it wasn't running.

        Raises ClusterError on timeout.
        """
        process = self.process()
        was_running = process is not None and process.signal(system.SIGKILL)
        if not self.wait(KILL_WAIT_S) and process is not None:
            raise ClusterError(f"{self.plan.name} (pid {process.pid}) didn't exit after SIGKILL")
        return was_running

    def signal(self, number: signal.Signals) -> bool:
        """Send a signal. Return False if the process isn't running, or has lost power and so must never handle one."""
        self.discard_powered_off_process()
        process = self.process()
        return process is not None and process.signal(number)

    def wait(self, timeout_s: float) -> bool:
        """Wait for the process to exit. Return False if it's still alive after `timeout_s`."""
        process = self.process()
        if process is None:
            if self._child is not None:  # It may have exited before its ID could be recorded.
                self._child.poll()
            return True
        exited = process.wait(timeout_s)
        if exited and self._child is not None and self._child.pid == process.pid:
            self._child.wait()
        return exited

    def describe_exit(self) -> str:
        """Briefly describe how the last process exited. Only the process that started it knows its exit code."""
        if self.is_powered_off():
            return "lost power"
        process = self.process()
        code = self._child.poll() if self._child and process and process.pid == self._child.pid else None
        if code is None:
            return self.stop_reason() or "exited"
        if code < 0:
            return f"killed by {signal.Signals(-code).name}"
        return f"exit {code}: {self.failure()}"

    def failure(self) -> str:
        """Return the reason the process exited, according to its log."""
        lines = self._tail().rpartition(STARTING)[2].splitlines()
        errors = [line for line in lines if line.startswith(ERROR_PREFIX)]
        if errors:
            return errors[-1].removeprefix(ERROR_PREFIX)
        return " | ".join(lines[-_TAIL_LINES:]) or "no log output"

    def stop_reason(self) -> str:
        """Return why the server last failed to start or stopped on its own, or "" if an operator stopped it."""
        last_run = self._tail().rpartition(STARTING)[2]
        markers = [marker for marker in (ERROR_PREFIX, STOPPING_PREFIX, OLD_STOPPING_PREFIX) if marker in last_run]
        return last_run.rpartition(markers[0])[2].partition("\n")[0] if markers else ""

    def status(self, credentials: Credentials) -> ServerStatus | None:
        """Return the body of /v1/raftsim/status, or None if there's no valid response."""
        try:
            status = self.exchange("/v1/raftsim/status", None, credentials, STATUS_TIMEOUT_S)
        except ClusterError:
            return None
        usable = (
            isinstance(status, dict) and isinstance(status.get("role"), str) and isinstance(status.get("term"), int)
        )
        return status if usable else None

    def change_faults(self, wishes: Mapping[str, Any], credentials: Credentials) -> dict[str, Any]:
        """Update the server's faults and return their effects so far.

        `wishes` has the format that `Faults.change` in network/faults.py accepts. Raises ClusterError.
        """
        return dict(self.exchange(_FAULTS, wishes, credentials))

    def block(self, peer_ids: list[str], credentials: Credentials) -> int:
        """Block exactly these peers, and return the number of messages dropped. Raises ClusterError."""
        return int(self.exchange(f"{_FAULTS}/link", {"block": peer_ids}, credentials)["dropped"])

    def active_faults(self, credentials: Credentials) -> dict[str, Any]:
        """Return the faults that the running server reports. Raises ClusterError, or KeyError for an old release."""
        return dict(self.exchange(_FAULTS, None, credentials, _ACTIVE_FAULTS_TIMEOUT_S)["active"])

    def blocked(self, credentials: Credentials) -> list[str]:
        """Return the IDs of the peers that the server is blocking, or an empty list if it doesn't respond."""
        try:
            return list(self.exchange(f"{_FAULTS}/link", None, credentials)["blocked"])
        except ClusterError:
            return []

    def exchange(
        self, path: str, body: Mapping[str, Any] | None, credentials: Credentials, timeout_s: float = _FAULTS_TIMEOUT_S
    ) -> Any:
        """Send a PUT with `body`, or a GET if it's None, and return the decoded JSON response. Raises ClusterError."""
        action = "inject faults into" if path.startswith(_FAULTS) else "query"
        failure = f"can't {action} the server on port {self.plan.http_port}"
        try:
            method, payload = ("GET", None) if body is None else ("PUT", json.dumps(body))
            # The action log has no holds, so the server has to log those.
            is_logged = path.startswith(_FAULTS) and not (body and body.keys() <= {"holds", "release"})
            headers = {IN_ACTION_LOG: "1"} if is_logged else {}
            status, content, _ = self.send(method, path, payload, credentials, timeout_s, headers=headers)
            if status != 200:
                raise ClusterError(f"{failure}: {content.decode(errors='replace')}")
            return json.loads(content)
        except (OSError, HTTPException, ValueError) as error:
            raise ClusterError(f"{failure}: {error}") from None

    def send(
        self,
        method: str,
        path: str,
        body: str | bytes | None,
        credentials: Credentials,
        timeout_s: float,
        *,
        headers: Mapping[str, str] | None = None,
    ) -> tuple[int, bytes, HTTPMessage]:
        """Send a request and return the response's status, full body, and headers.

        Raises OSError, HTTPException, or ValueError. ConnectionRefusedError means that nothing was sent.
        """
        with closing(credentials.connection(self.plan.http_port, timeout_s)) as connection:
            connection.request(method, path, body, {**credentials.headers, **self.headers(), **(headers or {})})
            response = connection.getresponse()
            content = response.read(_MAX_BODY_BYTES)
            if response.length:  # the server exited partway through its response
                raise IncompleteRead(content, response.length)
            return response.status, content, response.headers

    def headers(self) -> dict[str, str]:
        """Return the headers that every request to this server needs."""
        return {}

    def _tail(self) -> str:
        try:
            with self.log_path.open("rb") as log:
                end = log.seek(0, os.SEEK_END)
                log.seek(max(self._log_start, end - _TAIL_BYTES))
                return log.read().decode(errors="replace")
        except OSError:
            return ""


def read_process(path: Path) -> ProcessId | None:
    """Return the process in a PID file, or None if the file is missing or corrupt."""
    try:
        return ProcessId.parse(path.read_text("utf-8")) if path.is_file() else None
    except OSError, ValueError:
        return None


def launched_agents(cluster_directory: Path, name: str = "") -> list[ProcessId]:
    """Search all processes for those that `ClusterNode.launch` started for a cluster, or for one of its servers."""
    agents = []
    for pid, arguments in system.command_lines():
        is_agent = ("-m", "raftsim", "agent") in zip(arguments, arguments[1:], arguments[2:], strict=False)
        is_launched = is_agent and any(word.startswith("-ready-fd=") for word in arguments)
        process = ProcessId.of(pid) if is_launched and uses_config(arguments, cluster_directory, name) else None
        if process and system.command_line(pid) == arguments:  # The PID may have been reused meanwhile.
            agents.append(process)
    return agents


def uses_config(arguments: Sequence[str], cluster_directory: Path, name: str = "") -> bool:
    """Return whether a command line has the configuration of one of a cluster's servers."""
    paths = (Path(word.removeprefix("-config=")) for word in arguments)
    homes = [path.parent for path in paths if path.is_absolute() and path.name == CONFIG]
    directory = os.path.realpath(cluster_directory)
    return any(os.path.realpath(home.parent) == directory and name in ("", home.name) for home in homes)


def start_agent(arguments: list[str], log_fd: int, ready_fd: int) -> subprocess.Popen[bytes]:
    """Run `raftsim` with an agent's arguments. The agent writes a line to `ready_fd` once it accepts requests."""
    return subprocess.Popen(
        [*system.RUN_MODULE, "raftsim", *arguments, f"-ready-fd={ready_fd}"],
        stdin=subprocess.DEVNULL,
        stdout=log_fd,
        stderr=log_fd,
        pass_fds=(ready_fd,),
        start_new_session=True,  # Ctrl-C in the terminal must not stop the nodes
    )


def _is_locked(path: Path) -> bool:
    try:
        with suppress(FileNotFoundError), path.open("r+b") as file:
            system.fcntl.flock(file, system.fcntl.LOCK_EX | system.fcntl.LOCK_NB)
            system.fcntl.flock(file, system.fcntl.LOCK_UN)  # Another thread may have forked.
    except BlockingIOError:
        return True
    return False


def _read_line(fd: int, deadline: float) -> bytes | None:
    """Read until a newline arrives. Return b"" if the writer closes the pipe first, or None at the deadline."""
    poll = system.poll()
    poll.register(fd, system.POLLIN)
    line = b""
    while b"\n" not in line:
        if not poll.poll(max(0.0, deadline - time.monotonic()) * 1000):
            return None
        chunk = os.read(fd, _TAIL_BYTES)
        if not chunk:
            return b""
        line += chunk
    return line


def read_object(path: Path) -> dict[str, Any]:
    """Return the JSON object in a file, or an empty one if the file is missing or corrupt."""
    try:
        return dict(json.loads(path.read_bytes()))
    except OSError, ValueError, TypeError:
        return {}
