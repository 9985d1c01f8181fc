"""Real etcd servers on free ports of the loopback interface, for tests that are skipped where etcd is not installed."""

import json
import shutil
import signal
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from raftsim.agent.free_ports import free_ports
from tests.polling import wait_until

INSTALLED = shutil.which("etcd") is not None and shutil.which("etcdctl") is not None


def _free_port() -> int:
    (port,) = free_ports("127.0.0.1", 1)
    return port


class Etcd:
    """An etcd cluster. Each member has a name, URLs, a directory, and a process if it's running.

    `certificates` holds the TLS options for client connections, keyed by their names in etcdctl.
    """

    def __init__(
        self, folder: Path, members: int = 3, certificates: Mapping[str, str] | None = None, **options: str
    ) -> None:
        self.folder = folder
        self.scheme = "https" if certificates else "http"
        self.login = [f"--{name}={path}" for name, path in (certificates or {}).items()]
        self.options = [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]
        self.peers = {f"e{n}": f"http://127.0.0.1:{_free_port()}" for n in range(1, members + 1)}
        self.clients = {name: f"{self.scheme}://127.0.0.1:{_free_port()}" for name in self.peers}
        self.leader = ""  # after the start
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        for name in self.peers:
            self.start(name, "new")

    def start(self, name: str, state: str = "existing") -> None:
        with (self.folder / f"{name}.log").open("ab") as log:
            self.processes[name] = subprocess.Popen(
                [
                    "etcd",
                    f"--name={name}",
                    f"--data-dir={self.folder / name}",
                    f"--listen-peer-urls={self.peers[name]}",
                    f"--initial-advertise-peer-urls={self.peers[name]}",
                    f"--listen-client-urls={self.clients[name]}",
                    f"--advertise-client-urls={self.clients[name]}",
                    f"--initial-cluster={','.join(f'{one}={url}' for one, url in self.peers.items())}",
                    f"--initial-cluster-state={state}",
                    *self.options,
                ],
                stdout=log,
                stderr=log,
            )

    def new_member(self, name: str) -> str:
        """Reserve URLs for a new member, and return its peer URL."""
        self.clients[name] = f"{self.scheme}://127.0.0.1:{_free_port()}"
        self.peers[name] = f"http://127.0.0.1:{_free_port()}"
        return self.peers[name]

    def kill(self, *names: str) -> None:
        for name in names:
            process = self.processes.pop(name)
            process.kill()
            process.wait()

    def freeze(self, *names: str) -> None:
        for name in names:
            self.processes[name].send_signal(signal.SIGSTOP)

    def lose_data(self, name: str) -> None:
        self.kill(name)
        shutil.rmtree(self.folder / name)

    def stop(self) -> None:
        self.kill(*self.processes)

    def ctl(self, *words: str, by: str = "e1", check: bool = True) -> str:
        """Run etcdctl against one member and return its output. With `check`, a failure raises CalledProcessError."""
        command = ["etcdctl", f"--endpoints={self.clients[by]}", *self.login, *words]
        return subprocess.run(command, check=check, capture_output=True, text=True, timeout=30).stdout

    def status(self, name: str) -> dict[str, Any]:
        """Return a member's status, which is empty if it doesn't respond."""
        try:
            answer: list[dict[str, dict[str, Any]]] = json.loads(self.ctl("endpoint", "status", "-w", "json", by=name))
        except subprocess.SubprocessError, ValueError:
            return {}
        return answer[0]["Status"] if answer else {}

    def await_leader(self, *names: str) -> str:
        """Wait until these members (by default, all running ones) agree on a leader, and return its name."""
        asked = names or tuple(self.processes)

        def leaders() -> set[int]:
            return {self.status(name).get("leader", 0) for name in asked}

        wait_until(lambda: len(found := leaders()) == 1 and 0 not in found)
        (id,) = leaders()
        return next(name for name in asked if self.status(name)["header"]["member_id"] == id)
