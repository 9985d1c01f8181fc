"""Generates broken local clusters from a seed, with every fault that live servers can have."""

import os
import shlex
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.client import HTTPException
from pathlib import Path
from random import Random

from raftsim.agent.process import DEAD, RUNNING
from raftsim.local_cluster.cluster import LocalCluster, leader_of
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.node_faults import interceptions_in, send_faults
from raftsim.network.interception_files import Aim
from tests.cli.terminal import Ended, run
from tests.polling import wait_until

_WRITE_TIMEOUT_S = 15
# The `raftsim cluster` commands that inject each of the catalog's faults. {a} and {b} are different servers.
COMMANDS = {
    "crash": ["node kill {a}"],
    "power_off": ["node power-off {a}"],
    "stop": ["node stop {a}"],
    "wipe": ["node wipe {a}"],
    "pause": ["node pause {a}"],
    "isolate": ["node isolate {a}"],
    "partition": ["partition {a}", "partition bridge {a}"],
    "link": [
        "link {a} {b} -cut",
        "link all {a} -cut",
        "link {a} {b} -clog=10m",
        "link all all -loss=60%",
        "link {a} {b} -both -delay=3s",
        "link {a} {b} -duplicate=50%",
        "link all {a} -bandwidth=1kbit",
    ],
    "disk": [
        f"node disk {{a}} {option}"
        for option in (
            "-stall=forever",
            "-slow=10000",
            "-fail=write",
            "-fail=sync",
            "-fill=0",
            "-read-only",
            "-rot=100",
        )
    ],
    "clock": ["node clock {a} -rate=2", "node clock {a} -rate=0.5"],
    "slow": ["node slow {a} -apply=1s"],
}
# With these options, messages or syncs still complete, but late or by chance. So a write can succeed or fail.
_CHANCY = ("-loss=", "-delay=", "-bandwidth=", "-slow=", "-apply=")
# Each of these is a method of `BrokenCluster`.
SITUATIONS = ("hold", "intercept", "wipe_majority", "wipe_all", "stop_cluster", "stall_majority")


@contextmanager
def broken_cluster(seed: int, home: Path) -> Iterator[BrokenCluster]:
    """Start a cluster in the RAFTSIM_HOME `home`, and break it. The servers are killed at the end of the block."""
    site = BrokenCluster(seed, home)
    try:
        site.start()
        site.inject_faults()
        yield site
    except BaseException as error:
        error.add_note("\n".join(site.transcript))
        raise
    finally:
        with suppress(ClusterError):
            site.cluster.kill_all()


class BrokenCluster:
    """`removed` has the servers that were removed on purpose. They're down, and no repair may start them."""

    def __init__(self, seed: int, home: Path) -> None:
        self.transcript = [f"seed {seed}"]
        self.variables = {"RAFTSIM_HOME": os.fspath(home)}
        self.removed: set[str] = set()
        self.leaves_writes_to_chance = False
        self._directory = home / "clusters" / "default"
        self._rng = Random(seed)

    @property
    def cluster(self) -> LocalCluster:
        return LocalCluster.open(self._directory)

    @property
    def members(self) -> list[str]:
        return [name for name in self.cluster.nodes if name not in self.removed]

    def raftsim(self, arguments: str) -> Ended:
        ended = run(*shlex.split(arguments), **self.variables)
        self.transcript.append(f"$ raftsim {arguments}\n{ended.err}".strip())
        return ended

    def write_succeeds(self) -> bool:
        """Send a write to the server that's most likely to accept it."""
        cluster = self.cluster
        entry = leader_of(cluster.status()) or cluster.entry_point()
        try:
            status, *_ = cluster.nodes[entry.name].send(
                "PUT", "/v1/var/check", '{"Items": {"key": "value"}}', cluster.credentials, _WRITE_TIMEOUT_S
            )
        except OSError, HTTPException:
            return False
        return status == 200

    def start(self) -> None:
        servers, protocol = self._rng.choice((3, 3, 4, 5)), self._rng.choice((2, 3))
        ended = self.raftsim(f"cluster start -nodes={servers} -raft-protocol={protocol} -http-port=0 -rpc-port=0")
        assert ended.code == 0, ended.err
        self.variables["NOMAD_ADDR"] = f"http://{self.cluster.plan.nodes[0].http_address}"
        wait_until(self.write_succeeds)
        if servers > 3 and self._rng.random() < 0.7:
            self._remove(self._rng.choice(self.members))

    def inject_faults(self) -> None:
        """An injection can fail because of an earlier one, which only makes the state simpler."""
        for kind in self._rng.sample([*COMMANDS, *SITUATIONS], self._rng.randint(1, 3)):
            a, b = self._rng.sample(self.members, 2)
            self.transcript.append(f"# {kind}")
            if kind in SITUATIONS:
                getattr(self, kind)()
                continue
            command = self._rng.choice(COMMANDS[kind]).format(a=a, b=b)
            if self.raftsim(f"cluster {command}").code == 0 and any(option in command for option in _CHANCY):
                self.leaves_writes_to_chance = True
            if kind == "wipe":
                self._maybe_start([a])

    def hold(self) -> None:
        cluster = self.cluster
        for name in self._rng.sample(self.members, self._rng.randint(1, len(self.members))):
            if cluster.nodes[name].state() == RUNNING:
                send_faults(cluster.nodes[name], {"holds": {"held": {"match": {}}}}, cluster.credentials)

    def intercept(self) -> None:
        interceptions_in(self._directory).arm(
            Aim("DELETE", "/v1/var/other", 1, "no-response", "got no response", "response", resets=False, delay_s=None)
        )

    def wipe_majority(self) -> None:
        self._wipe(self._majority())

    def wipe_all(self) -> None:
        self._wipe(self.members)

    def stall_majority(self) -> None:
        self.raftsim(f"cluster node disk {','.join(self._majority())} -stall=forever")

    def stop_cluster(self) -> None:
        self.raftsim("cluster stop")

    def _majority(self) -> list[str]:
        return self._rng.sample(self.members, len(self.members) // 2 + 1)

    def _wipe(self, names: list[str]) -> None:
        for name in names:
            self.raftsim(f"cluster node wipe {name}")
        self._maybe_start(names)

    def _forget_removals(self) -> None:
        """A removed server that has the only copy of the data is needed again."""
        if not any(self.cluster.nodes[name].has_data() for name in self.members):
            self.removed.clear()

    def _maybe_start(self, names: list[str]) -> None:
        self._forget_removals()
        if self._rng.random() < 0.5:
            for name in names:
                self.raftsim(f"cluster node start {name}")

    def _remove(self, name: str) -> None:
        self.raftsim(f"cluster node kill {name}")
        self.removed.add(name)
        address = self.cluster.nodes[self.members[0]].plan.http_address
        command = f"operator raft remove-peer -address=http://{address} -peer-id={self.cluster.nodes[name].plan.id}"
        wait_until(self.write_succeeds)
        assert self.raftsim(command).code == 0
        wait_until(self._is_replicated)
        assert self.cluster.nodes[name].state() == DEAD

    def _is_replicated(self) -> bool:
        return (
            len({one.raft and one.raft["commit_index"] for one in self.cluster.status() if one.name in self.members})
            == 1
        )
