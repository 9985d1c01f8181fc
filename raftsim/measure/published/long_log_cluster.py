"""A simulated cluster with a long log, which new servers receive over low-bandwidth links."""

from collections.abc import Callable, Collection
from dataclasses import replace
from random import Random
from typing import Final

from raftsim.machine.variables import put_command
from raftsim.raft.config import Config
from raftsim.raft.log import CONFIG, NOOP, Entry, HardState, Restored
from raftsim.raft.messages import AppendReply
from raftsim.raft.raft import Raft
from raftsim.raft.settings import Settings
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import HEADER_BYTES, NetworkModel
from raftsim.server.requests import ChangeMembership, Command, Outcome
from raftsim.sim.disk import DiskModel
from raftsim.sim.world import World
from raftsim.trace.events import SEND, Event

ENTRIES: Final = 200  # initial length of the cluster's log
ENTRIES_PER_S: Final = 200.0  # throughput of the link to a new server
ONE_WAY_S: Final = 0.001
WRITE_S: Final = 0.0005
TIMEOUT_S: Final = 0.3
PUT: Final = Command(put_command("default", "key", {"value": "x" * 10_000}, None, 0))
PADDING: Final = bytes(len(PUT.data))  # payload of the initial log entries
NETWORK: Final = NetworkModel(Uniform(0.9 * ONE_WAY_S, 1.1 * ONE_WAY_S), fifo=True)
SLOW_LINK: Final = replace(NETWORK, bytes_per_s=ENTRIES_PER_S * (HEADER_BYTES + len(PUT.data)), queue_bytes=1 << 40)
MAX_WAIT_S: Final = 60.0

InitialDisk = Callable[[str, Config], Restored]


def log_of(config: Config, *terms: int) -> Restored:
    """Return a log that holds the configuration, followed by one entry for each of `terms`."""
    entries = [Entry(0, CONFIG, config), *(Entry(term, NOOP, PADDING) for term in terms)]
    return Restored(HardState(max(terms, default=0)), entries)


def full_logs_except(*empty: str) -> InitialDisk:
    """Give every server a full log, except for those in `empty`, which get only the configuration."""
    return lambda name, config: log_of(config) if name in empty else log_of(config, *[1] * ENTRIES)


class LongLogCluster:
    """A simulated cluster with a long log.

    `thin` lists the servers that the others reach over a low-bandwidth link. `held` supplies each server's initial disk
    contents, and defaults to full logs. `rejected_appends` counts the Appends that followers rejected.
    """

    def __init__(
        self,
        servers: int,
        seed: int,
        *,
        thin: Collection[str] = (),
        down: Collection[str] = (),
        held: InitialDisk | None = None,
    ) -> None:
        self.rejected_appends = 0
        self._rng = Random(f"{seed}/load")
        # Send one entry per Append, so that a round ends with its own last entry rather than with later entries in the
        # same batch.
        settings = Settings(
            fast_failover=False,  # The dissertation's removed leader steps down without handing over.
            election_timeout_min_s=TIMEOUT_S,
            election_timeout_max_s=2 * TIMEOUT_S,
            heartbeat_interval_s=TIMEOUT_S / 5,
            max_append_entries=1,
        )
        self.world = World(
            servers,
            seed=seed,
            settings=settings,
            network=NETWORK,
            disk=DiskModel(WRITE_S, WRITE_S),
            checkers=False,
            down=down,
            held=held or full_logs_except(),
            observers=[self._observe],
        )
        for name in thin:
            self._throttle(name)

    def raft(self, name: str) -> Raft:
        node = self.world.hosts[name].node
        assert node is not None, name
        return node.raft

    def leader(self) -> str:
        """Run until a leader has committed an entry in its own term, and return its name."""
        self.until(lambda: self._ready() is not None)
        name = self._ready()
        assert name is not None
        return name

    def until(self, condition: Callable[[], bool]) -> float:
        """Run until `condition()` is true, and return the elapsed time in seconds."""
        start = self.world.now
        if not self.world.run_until(condition, MAX_WAIT_S):
            raise ValueError(f"the condition wasn't met within {MAX_WAIT_S:.0f} s")
        return self.world.now - start

    def add(self, name: str) -> None:
        """Start a new server behind a low-bandwidth link, without adding it to the configuration."""
        self.world.add(name)
        self._throttle(name)
        self.world.run(10 * ONE_WAY_S)  # wait for the connections to be established

    def change(self, op: str, *names: str) -> Outcome:
        """Request a single membership change from the leader."""
        ids = [self.world.ids[name] for name in names]
        return self.world.request(self.leader(), ChangeMembership(tuple((op, id, id) for id in ids)))

    def load(self, entries_per_s: float) -> None:
        """Start sending commands at a constant rate."""
        leader = self.leader()

        def arrive() -> None:
            self.world.submit(leader, PUT)
            self.world.after(1 / entries_per_s, arrive)

        self.world.after(self._rng.random() / entries_per_s, arrive)

    def _ready(self) -> str | None:
        name = self.world.leader()
        return name if name is not None and self.raft(name).ready else None

    def _observe(self, event: Event) -> None:
        if event.kind == SEND and isinstance(event.subject, AppendReply) and not event.subject.ok:
            self.rejected_appends += 1

    def _throttle(self, new: str) -> None:
        for name in self.world.names:
            if name != new:
                self.world.link(name, new, SLOW_LINK)
