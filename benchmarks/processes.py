"""Run other systems' server processes with their output logged to files, and measure any process's resource use.

The processes are killed when the cluster stops.
"""

import json
import os
import signal
import subprocess
from abc import ABC, abstractmethod
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any, Self

from benchmarks.systems import HTTP, ROOT, Server, stopped_on_error

_TIMEOUT_S = 1.0
_KILL_WAIT_S = 10.0


class ProcessCluster(ABC):
    """A cluster with one process per server. Subclasses define how to find the leader and how to write."""

    def __init__(self, servers: list[Server], processes: Processes, protocol: str = HTTP) -> None:
        self.servers = servers
        self.processes = processes
        self.protocol = protocol

    @abstractmethod
    def leader(self) -> Server: ...

    @abstractmethod
    def put_request(self, server: Server, number: int) -> bytes: ...

    def start(self) -> Self:
        """Start all servers and wait for a leader. Raises BenchmarkError."""
        with stopped_on_error(self):
            self.processes.start_all()
            self.leader()
        return self

    def pid(self, server: Server) -> int:
        return self.processes.pid(server.name)

    def kill(self, server: Server) -> None:
        self.processes.kill(server.name)

    def restart(self, server: Server) -> None:
        self.processes.start(server.name)

    def stop(self) -> None:
        self.processes.stop()


class Processes:
    """A set of named processes, each with a fixed command line."""

    def __init__(self, directory: Path, commands: dict[str, list[str]]) -> None:
        self._directory = directory
        self._commands = commands
        self._running: dict[str, subprocess.Popen[bytes]] = {}

    def start_all(self) -> None:
        for name in self._commands:
            self.start(name)

    def start(self, name: str) -> None:
        """Start or restart the process `name`."""
        if name in self._running:
            self._running[name].wait(_KILL_WAIT_S)
        with (self._directory / f"{name}.log").open("ab") as log:
            self._running[name] = subprocess.Popen(
                self._commands[name],
                cwd=ROOT,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

    def pid(self, name: str) -> int:
        return self._running[name].pid

    def kill(self, name: str) -> None:
        self._running[name].send_signal(signal.SIGKILL)

    def stop(self) -> None:
        for process in self._running.values():
            process.kill()
        for process in self._running.values():
            process.wait(_KILL_WAIT_S)


def cpu_s(pid: int) -> float:
    """Return the CPU time used by all of a process's threads, in seconds."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, fields[11:13])) / os.sysconf("SC_CLK_TCK")  # user and system time


def ask(port: int, method: str, path: str, body: str | None = None) -> dict[str, Any] | None:
    """Send an HTTP request and return the JSON object in the response, or None if the request fails."""
    connection = HTTPConnection("127.0.0.1", port, timeout=_TIMEOUT_S)
    try:
        connection.request(method, path, body)
        response = connection.getresponse()
        document = json.loads(response.read()) if response.status == 200 else None
    except OSError, HTTPException, ValueError:
        return None
    finally:
        connection.close()
    return document if isinstance(document, dict) else None


def memory_mb(pid: int) -> tuple[float, float]:
    """Return a process's current and peak resident memory."""
    fields = dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines() if ":" in line)
    current, peak = (int(fields[key].split()[0]) / 1024 for key in ("VmRSS", "VmHWM"))
    return current, peak


def reset_peak_memory(pid: int) -> None:
    """Reset the peak that `memory_mb` reports. See clear_refs in proc(5)."""
    Path(f"/proc/{pid}/clear_refs").write_text("5")
