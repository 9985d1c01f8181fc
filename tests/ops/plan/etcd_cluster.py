"""Real etcd servers on loopback, which take the steps of a plan."""

import json
import os
import re
import signal
import socket
import subprocess
import time
from collections.abc import Iterable
from pathlib import Path
from types import TracebackType
from typing import Any, Self

HEARTBEAT_MS, ELECTION_MS = 50, 500
SETTLED_S = 30.0  # etcd refuses changes until all members have been connected for 5 s
STOPPED_S = 4.0  # Writes that stall for several election timeouts are treated as an outage.
TRANSIENT_ERRORS = ("unhealthy cluster", "in sync with leader", "no leader", "leader changed")


class Refused(Exception):
    """etcd rejected a step."""


def _free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


class EtcdCluster:
    def __init__(self, folder: Path, servers: int) -> None:
        self._folder = folder
        self._processes: dict[str, subprocess.Popen[bytes]] = {}
        self._clients: dict[str, str] = {}
        self._peers: dict[str, str] = {}
        self._announced: dict[str, str] = {}  # the initial cluster that `member add` printed for each new server
        self._learners: set[str] = set()  # Learners only serve status requests.
        self._first = [f"n{number}" for number in range(1, servers + 1)]
        for name in self._first:
            self._place(name)

    def __enter__(self) -> Self:
        for name in self._first:
            self.start(name, "new")
        self.settle()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        for process in self._processes.values():
            process.kill()
            process.wait()

    @property
    def up(self) -> list[str]:
        return [name for name, process in self._processes.items() if process.poll() is None]

    def start(self, name: str, state: str = "existing") -> None:
        listed = self._announced.pop(name, "") or ",".join(f"{one}={url}" for one, url in self._peers.items())
        command = [
            "etcd", f"--name={name}", f"--data-dir={self._folder / name}",
            f"--listen-client-urls={self._clients[name]}", f"--advertise-client-urls={self._clients[name]}",
            f"--listen-peer-urls={self._peers[name]}", f"--initial-advertise-peer-urls={self._peers[name]}",
            f"--initial-cluster={listed}", f"--initial-cluster-state={state}",
            f"--heartbeat-interval={HEARTBEAT_MS}", f"--election-timeout={ELECTION_MS}",
        ]  # fmt: skip
        with (self._folder / f"{name}.log").open("ab") as log:
            self._processes[name] = subprocess.Popen(command, stdout=log, stderr=log)

    def kill(self, name: str, how: int = signal.SIGKILL) -> None:
        self._processes[name].send_signal(how)
        self._processes[name].wait()

    def take(self, step: dict[str, Any]) -> None:
        """Take a step of a scenario as an operator of etcd does. Raises Refused."""
        ((verb, value), *_) = step.items()
        names = value if isinstance(value, list) else [value]
        if verb == "stop":
            for name in names:
                self.kill(name, signal.SIGTERM)
        elif verb == "start":
            for name in names:
                self.start(name)
        elif verb == "join":
            (name,) = value["ids"]
            self._add(name, voter=value.get("voter", True))
        elif verb == "promote":
            self.member("promote", self._id(value))
            self._learners.remove(value)
        elif verb == "remove":
            self._remove(value)
        elif verb == "leave":  # a removed server exits automatically
            self._remove(value)
            self._processes[value].wait(SETTLED_S)
        elif verb == "transfer":
            if (done := self._ctl("move-leader", self._id(value), timeout_s=SETTLED_S)).returncode:
                raise Refused(done.stderr.strip().splitlines()[-1])
        elif verb == "readdress":
            self._readdress(names)
        else:
            raise AssertionError(f"no etcd command for {step}")

    def _add(self, name: str, *, voter: bool) -> None:
        self._place(name)
        try:
            self.member("add", name, f"--peer-urls={self._peers[name]}", *([] if voter else ["--learner"]))
        except Refused:
            del self._peers[name]
            raise
        if not voter:
            self._learners.add(name)
            self.start(name)

    def _remove(self, name: str) -> None:
        # A member can exit before it responds to its own removal.
        others = [voter for voter in self.voters if voter != name]
        self.member("remove", self._id(name), servers=others or None)
        del self._peers[name]  # a new member needs the exact list of current members

    def _readdress(self, names: list[str]) -> None:
        """Start servers at new addresses. The member list is updated first only if a single server moves."""
        ids = {name: self._id(name) for name in names}
        for name in names:
            self._peers[name] = f"http://127.0.0.1:{_free_port()}"
        if len(names) == 1:
            self.member("update", ids[names[0]], f"--peer-urls={self._peers[names[0]]}")
        for name in names:
            if name in self.up:
                self.kill(name, signal.SIGTERM)
        for name in names:
            self.start(name)

    def writes(self, within_s: float = STOPPED_S) -> bool:
        """Whether a write is acknowledged in time."""
        end = time.monotonic() + within_s
        while (left_s := end - time.monotonic()) > 0:
            if self._ctl("put", "key", "value", timeout_s=min(left_s, 1.0)).returncode == 0:
                return True
        return False

    def settle(self) -> None:
        """Wait until a write is acknowledged and every server that is up answers."""
        assert self.writes(SETTLED_S)
        end = time.monotonic() + SETTLED_S
        while self._ctl("endpoint", "status", timeout_s=2.0, servers=self.up).returncode and time.monotonic() < end:
            time.sleep(0.1)

    def member(self, *words: str, servers: Iterable[str] | None = None) -> None:
        """Change the members. Raises Refused if etcd still refuses after its usual waits, such as 5 s of connection."""
        end = time.monotonic() + SETTLED_S
        while (done := self._ctl("member", *words, timeout_s=SETTLED_S, servers=servers)).returncode:
            answer = done.stderr.strip().splitlines()[-1]
            if not any(text in answer for text in TRANSIENT_ERRORS) or time.monotonic() > end:
                raise Refused(answer)
            time.sleep(0.5)

    def run(self, command: str, name: str) -> str:
        """The output of a command of a runbook, repeated while etcd refuses it. `name`: the new server of its URL."""
        env = {**os.environ, "ETCDCTL_API": "3", "ETCDCTL_ENDPOINTS": self._endpoints(self.voters)}
        if "URL" in command:
            self._place(name)
        command = command.replace("URL", self._peers.get(name, ""))
        end = time.monotonic() + SETTLED_S
        while (
            done := subprocess.run(["bash", "-c", command], env=env, capture_output=True, text=True, check=False)
        ).returncode:
            assert time.monotonic() < end, done.stderr
            time.sleep(0.5)
        if announced := re.search(r'ETCD_INITIAL_CLUSTER="(.*)"', done.stdout):
            self._announced[name] = announced[1]
        return done.stdout

    def _place(self, name: str) -> None:
        self._clients[name], self._peers[name] = (f"http://127.0.0.1:{_free_port()}" for _ in range(2))

    def _id(self, name: str) -> str:
        members = json.loads(self._ctl("member", "list", "-w=json", timeout_s=5.0).stdout)["members"]
        return next(f"{one['ID']:x}" for one in members if self._peers[name] in one["peerURLs"])

    @property
    def voters(self) -> list[str]:
        return [name for name in self.up if name not in self._learners]

    @property
    def address(self) -> str:
        return self._endpoints(self.voters[:1])

    def _endpoints(self, servers: Iterable[str]) -> str:
        return ",".join(self._clients[name] for name in servers)

    def _ctl(
        self, *words: str, timeout_s: float, servers: Iterable[str] | None = None
    ) -> subprocess.CompletedProcess[str]:
        """Run etcdctl with `servers` as its endpoints; None: the voters that are up."""
        endpoints = self._endpoints(self.voters if servers is None else servers)
        command = ["etcdctl", f"--endpoints={endpoints}", f"--command-timeout={timeout_s:.3f}s", *words]
        env = {**os.environ, "ETCDCTL_API": "3"}
        return subprocess.run(command, env=env, capture_output=True, text=True, check=False)
