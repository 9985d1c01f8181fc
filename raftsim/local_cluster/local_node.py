"""One server of a local cluster: its files, and its process.

DIRECTORY/agent.json    its configuration
DIRECTORY/agent.log     the output of all its starts
DIRECTORY/pid           the id of its process
"""

from __future__ import annotations

import json
import os
import shutil
import signal
import time
from collections.abc import Mapping
from contextlib import closing, suppress
from http.client import HTTPException, HTTPMessage, IncompleteRead
from pathlib import Path
from typing import Any, Final

from raftsim.agent.process import DEAD, ProcessId
from raftsim.agent.server_files import FAULTS, NODE_ID
from raftsim.agent.startup_text import ERROR_PREFIX, STARTING, STOPS
from raftsim.base import system
from raftsim.local_cluster.cluster_spec import NodePlan
from raftsim.local_cluster.credentials import Credentials
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.server_starters import Child, Start, execute

KILL_WAIT_S = 10.0
_MAX_LOG_BYTES = 10 << 20  # a longer log is moved to agent.log.1 at the next start
_TAIL_BYTES = 4096
_TAIL_LINES = 5
BLOCKED: Final = "blocked.json"
STATUS_TIMEOUT_S: Final = 1.0
_FAULTS: Final = "/v1/raftsim/fault"  # of servers that run with `-faults`
_FAULTS_TIMEOUT_S: Final = 10.0  # a server with slow faults answers late
_MAX_BODY_BYTES: Final = 64 << 20  # of a snapshot


class ClusterNode:
    """The files and the process of one node. `tied` nodes end with the process that started them, however it ends."""

    def __init__(self, plan: NodePlan, directory: Path, *, tied: bool) -> None:
        self.plan = plan
        self.directory = directory
        self._tied = tied
        self._child: Child | None = None
        self._ready = -1
        self._log_start = 0  # where the output of `_child` begins

    @property
    def log_path(self) -> Path:
        return self.directory / "agent.log"

    @property
    def faults_path(self) -> Path:
        """The faults that the server sets when it starts, if there are any."""
        return Path(self.plan.data_dir) / "server" / FAULTS

    @property
    def raft_dir(self) -> Path:
        """The folder of its log and snapshots."""
        return Path(self.plan.data_dir) / "server" / "raft"

    def _config(self) -> dict[str, Any]:
        config: dict[str, Any] = json.loads((self.directory / "agent.json").read_text())
        return config

    def write_config(self, config: dict[str, Any]) -> None:
        self.directory.mkdir(parents=True, exist_ok=True)
        path = self.directory / "agent.json"
        path.touch()
        path.chmod(0o600)  # before the key is in it
        path.write_text(json.dumps(config, indent=2) + "\n")

    def speak(self, peer_protocol: int) -> None:
        """Have the next process use this peer protocol, like an older version of raftsim."""
        config = self._config()
        config["raftsim"]["peer_protocol"] = peer_protocol
        self.write_config(config)

    def move_to(self, plan: NodePlan) -> None:
        """Have the next process use the RPC address of `plan`. The list of first servers in its configuration stays."""
        config = self._config()
        config["ports"]["rpc"] = plan.rpc_port
        config["advertise"] = {"rpc": plan.rpc_address}
        self.write_config(config)
        self.plan = plan

    def write_id(self) -> None:
        """Write the id of a node that was added later. Without the file its agent would generate another id."""
        if self.plan.id != self.plan.rpc_address:
            server_dir = Path(self.plan.data_dir) / "server"
            server_dir.mkdir(parents=True, exist_ok=True)
            (server_dir / NODE_ID).write_text(self.plan.id)

    def wipe(self) -> None:
        """Delete the log and the snapshots. Raises ClusterError if that fails."""
        try:
            shutil.rmtree(self.raft_dir)
        except OSError as error:
            raise ClusterError(f"{error.filename}: {error.strerror}") from None

    def process(self) -> ProcessId | None:
        """The last process of this node, running or not."""
        try:
            return ProcessId.parse((self.directory / "pid").read_text())
        except OSError:
            return None

    def state(self) -> str:
        """RUNNING, PAUSED or DEAD."""
        process = self.process()
        return process.state() if process else DEAD

    def sockets(self) -> set[str]:
        """The sockets of the process, as Linux names them: `socket:[INODE]`."""
        found = set()
        process = self.process()
        with suppress(OSError), os.scandir(f"/proc/{process.pid if process else 0}/fd") as files:
            for file in files:
                with suppress(OSError):  # closed meanwhile
                    found.add(os.readlink(file.path))
        return {name for name in found if name.startswith("socket:")}

    def launch(self, start: Start = execute) -> None:
        """Start the process without waiting; `await_ready` must follow.

        It refuses requests from pages of other sites, unless its configuration has the key. A server with a state
        machine of the user gets a Python process of its own, and with it another hash seed. Else a rehearsal would hide
        that the machine depends on the order of a set.
        """
        config = (self.directory / "agent.json").read_text(errors="replace")
        if '"machine"' in config:
            start = execute
        log_path = self.log_path
        if log_path.exists() and log_path.stat().st_size > _MAX_LOG_BYTES:
            log_path.replace(log_path.with_suffix(".log.1"))
        arguments = ["agent", f"-config={self.directory / 'agent.json'}"]
        if self._tied:
            arguments.append("-die-with-parent")
        if '"same_origin"' not in config:
            arguments.append("-same-origin")
        ready, theirs = os.pipe()
        try:
            with log_path.open("ab") as log:
                self._log_start = log.tell()
                self._child = start(arguments, log, theirs)
        except OSError:
            os.close(ready)
            raise
        finally:
            os.close(theirs)
        self._ready = ready
        (self.directory / "pid").write_text(f"{ProcessId.of(self._child.pid)}\n")

    def await_ready(self, deadline: float) -> None:
        """Wait until the server accepts requests. Raises ClusterError with the reason if it does not by `deadline`."""
        line = _read_line(self._ready, deadline)
        os.close(self._ready)
        self._ready = -1
        if line is None:
            raise ClusterError(f"{self.plan.name} does not get ready: {self.failure()}")
        if not line:
            raise ClusterError(f"{self.plan.name} did not start: {self.failure()}")

    def abandon(self) -> None:
        """Stop a process that `launch` started."""
        if self._ready >= 0:
            os.close(self._ready)
            self._ready = -1
        self.kill()

    def kill(self) -> bool:
        """Kill the process and wait for its end. False if it was not running. Raises ClusterError at a timeout."""
        process = self.process()
        was_running = process is not None and process.signal(system.SIGKILL)
        if process is not None and not self.wait(KILL_WAIT_S):
            raise ClusterError(f"{self.plan.name} (pid {process.pid}) does not die")
        return was_running

    def signal(self, number: signal.Signals) -> bool:
        """Send a signal. False when the process is not running."""
        process = self.process()
        return process is not None and process.signal(number)

    def wait(self, timeout_s: float) -> bool:
        """Wait until the process has ended. False when it has not within `timeout_s`."""
        process = self.process()
        ended = process is None or process.wait(timeout_s)
        if ended and self._child is not None and process is not None and self._child.pid == process.pid:
            self._child.wait()
        return ended

    def ending(self) -> str:
        """A short text on the end of the process that this object started: its exit code or signal."""
        code = self._child.poll() if self._child else None
        if code is None:
            return "ended"
        if code < 0:
            return f"killed by {signal.Signals(-code).name}"
        return f"exit {code}: {self.failure()}"

    def failure(self) -> str:
        """The reason why the process ended, from its log."""
        lines = self._tail().rpartition(STARTING)[2].splitlines()
        errors = [line for line in lines if line.startswith(ERROR_PREFIX)]
        if errors:
            return errors[-1].removeprefix(ERROR_PREFIX)
        return " | ".join(lines[-_TAIL_LINES:]) or "its log says nothing"

    def stop_reason(self) -> str:
        """Why the server did not start or stopped by itself the last time, "" if an operator ended it."""
        last_run = self._tail().rpartition(STARTING)[2]
        marks = [mark for mark in (ERROR_PREFIX, STOPS) if mark in last_run]
        return last_run.rpartition(marks[0])[2].partition("\n")[0] if marks else ""

    def status(self, credentials: Credentials) -> dict[str, Any] | None:
        """The body of /v1/raftsim/status, None without a valid response."""
        try:
            status = self.exchange("/v1/raftsim/status", None, credentials, STATUS_TIMEOUT_S)
        except ClusterError:
            return None
        usable = (
            isinstance(status, dict) and isinstance(status.get("role"), str) and isinstance(status.get("term"), int)
        )
        return status if usable else None

    def change_faults(self, wishes: Mapping[str, Any], credentials: Credentials) -> dict[str, Any]:
        """`wishes` have the form that `Faults.change` takes (network/faults.py). Returns the effects so far.

        Raises ClusterError.
        """
        return dict(self.exchange(_FAULTS, wishes, credentials))

    def block(self, peer_ids: list[str], credentials: Credentials) -> int:
        """Cut the server off from exactly these peers. Returns the number of dropped messages. Raises ClusterError."""
        return int(self.exchange(f"{_FAULTS}/link", {"block": peer_ids}, credentials)["dropped"])

    def blocked(self, credentials: Credentials) -> list[str]:
        """The ids of the peers that the server blocks; an empty list if it does not answer."""
        try:
            return list(self.exchange(f"{_FAULTS}/link", None, credentials)["blocked"])
        except ClusterError:
            return []

    def exchange(
        self, path: str, body: Mapping[str, Any] | None, credentials: Credentials, timeout_s: float = _FAULTS_TIMEOUT_S
    ) -> Any:
        """PUT the body; without one, GET. Returns the JSON of the response. Raises ClusterError."""
        deed = "take faults" if path.startswith(_FAULTS) else "answer"
        failure = f"the server on port {self.plan.http_port} does not {deed}"
        try:
            method, sent = ("GET", None) if body is None else ("PUT", json.dumps(body))
            status, answer, _ = self.send(method, path, sent, credentials, timeout_s)
            if status != 200:
                raise ClusterError(f"{failure}: {answer.decode(errors='replace')}")
            return json.loads(answer)
        except (OSError, HTTPException, ValueError) as error:
            raise ClusterError(f"{failure}: {error}") from None

    def send(
        self, method: str, path: str, body: str | bytes | None, credentials: Credentials, timeout_s: float
    ) -> tuple[int, bytes, HTTPMessage]:
        """The status, the whole body and the headers of the response. Raises OSError, HTTPException and ValueError.

        ConnectionRefusedError means that nothing was sent.
        """
        with closing(credentials.connection(self.plan.http_port, timeout_s)) as connection:
            connection.request(method, path, body, credentials.headers | self.headers())
            response = connection.getresponse()
            content = response.read(_MAX_BODY_BYTES)
            if response.length:  # the server has ended in the middle of its answer
                raise IncompleteRead(content, response.length)
            return response.status, content, response.headers

    def headers(self) -> dict[str, str]:
        """Those that every request to this server needs."""
        return {}

    def _tail(self) -> str:
        try:
            with self.log_path.open("rb") as log:
                end = log.seek(0, os.SEEK_END)
                log.seek(max(self._log_start, end - _TAIL_BYTES))
                return log.read().decode(errors="replace")
        except OSError:
            return ""


def _read_line(fd: int, deadline: float) -> bytes | None:
    """The bytes up to the first newline; b"" when the writer closed the pipe before; None at the deadline."""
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


def faults_file_of(node: ClusterNode) -> dict[str, Any]:
    """The faults in the server's faults.json, which it also has in force while it runs."""
    try:
        faults: dict[str, Any] = json.loads(node.faults_path.read_bytes())
        return faults
    except (OSError, ValueError):
        return {}


def blocked_peers(node: ClusterNode) -> list[str]:
    """The ids of the peers that the relay of another product's server cuts it off from."""
    try:
        return list(json.loads((node.directory / BLOCKED).read_bytes()))
    except FileNotFoundError:
        return []


def write_whole(path: Path, text: str) -> None:
    """Write a file that other threads and processes may be reading."""
    unfinished = path.with_suffix(".tmp")
    unfinished.write_text(text)
    unfinished.replace(path)
