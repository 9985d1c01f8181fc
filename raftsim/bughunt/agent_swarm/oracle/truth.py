"""What really happened in a run, and which states each request may therefore observe."""

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Final

from raftsim.agent_sim.disk import LOG_DIR
from raftsim.agent_sim.world import AgentWorld
from raftsim.bughunt.agent_swarm.oracle.deliveries import Deliveries
from raftsim.bughunt.agent_swarm.oracle.ledger import Ledger, Version
from raftsim.bughunt.agent_swarm.oracle.results import BOOTSTRAP, CATCH_UP, Results
from raftsim.bughunt.agent_swarm.oracle.server_run import ServerRun, View
from raftsim.raft.log import Restored
from raftsim.raft.messages import Install
from raftsim.raft.roles import LEADER
from raftsim.server.node_settings import NodeSettings
from raftsim.server.storage.identity import read_identity
from raftsim.trace.events import COMMIT, CRASH, DELIVER, FAULT, SEND, START, Event

_SNAPSHOT_COPIES: Final = 5
_SNAPSHOT_SLACK_BYTES: Final = 1 << 20
CONTACT_GAP_S: Final = (
    2.0  # longer than the ping interval, and shorter than the silence that makes a server unreachable
)


@dataclass(frozen=True, slots=True)
class Call:
    """A request. `via` is the server that it was sent to, or "" if a client chose the server."""

    user: str
    text: str
    sent_at: float
    via: str = ""
    stale: bool = False

    def __str__(self) -> str:
        via = f" to {self.via}" if self.via else ""
        return f"{self.user}'s `{self.text}` (sent{via} at {self.sent_at:.6f} s)"


class Truth:
    """Follows a run's events. The methods that accept a Call assume that its response has just arrived.

    `fewest_servers` is the smallest size that the operator has intended for the cluster.
    """

    def __init__(self, world: AgentWorld) -> None:
        self.world = world
        self.results = Results()
        self.ledgers: dict[str, Ledger] = {}
        self.running: dict[str, ServerRun] = {}  # by host
        self.runs: list[ServerRun] = []
        self.fewest_servers = len(world.names)
        self.unanswered: Counter[str] = Counter()  # each user's HTTP requests without a response
        self.peak_unanswered: Counter[str] = Counter()
        self.faulty_disks: set[str] = set()  # the hosts that have ever had a disk fault
        self.dead_after_s = NodeSettings().dead_after_s
        self.deliveries = Deliveries()
        self._hosts: dict[str, str] = {}  # by server ID
        self.latest = Ledger("").latest  # the last version that any history committed
        self.had_clock_fault = False
        self._has_bootstrapped = False
        self._emptied_hosts: set[str] = set()
        self._fastest_clock = 1.0
        self._clock_jumps_s = 0.0
        self._snapshot_bytes: Counter[tuple[ServerRun, int, int]] = Counter()  # by receiver, term, and snapshot index
        self._snapshot_sizes: Counter[tuple[ServerRun, int, int]] = Counter()

    # Events

    def observe(self, event: Event) -> None:
        kind = event.kind
        if kind == DELIVER:
            sender = event.subject.src
            is_timely = self.world.links.is_reliable((self._hosts.get(sender, ""), event.node))
            self.deliveries.record(sender, event.subject.dst, event.time, is_timely=is_timely)
        if kind == SEND or (kind == DELIVER and not isinstance(event.subject, Install)):
            return
        if kind == FAULT:
            self._on_fault(*event.subject)
        elif kind == START:
            self._on_start(event.node, event.subject)
        elif run := self.running.get(event.node):
            run.observe(event)
            if kind == COMMIT:
                if event.subject.role == LEADER:
                    self._on_commit(run, event.subject.index)
                self._emptied_hosts.discard(run.host)
            elif kind == DELIVER:
                self._on_snapshot_chunk(run, event.subject)
            elif kind == CRASH:
                self.running.pop(event.node).ended_at = event.time

    def _on_fault(self, name: str, *arguments: str) -> None:
        if name in ("wipe", "add", "attach disk"):
            self._emptied_hosts.add(arguments[0])
        elif name in ("stop", "signal") and (run := self.running.get(arguments[0])):
            run.signaled_at = min(run.signaled_at, self.world.now)
        elif name == "disk":
            self.faulty_disks.add(arguments[0])
        elif name == "clock":
            _, rate, jump_s = arguments
            self.had_clock_fault = True
            self._fastest_clock = max(self._fastest_clock, float(rate))
            self._clock_jumps_s += abs(float(jump_s))

    def _on_start(self, host: str, restored: Restored) -> None:
        identity = read_identity(self.world.disk(host).files.directory(LOG_DIR.parent, make=False))
        assert identity is not None
        ledger = self._ledger(identity.known_history.id)
        if identity.recovery is not None and identity.recovery.previous.id != ledger.history_id:
            ledger.parent = self._ledger(identity.recovery.previous.id)
        run = self.running[host] = ServerRun(host, identity, ledger, restored, self.world.now)
        earlier = (
            old for old in self.runs if old.ledger is ledger and old.identity.incarnation == identity.incarnation
        )
        applied = max((old.views[-1].applied_index for old in earlier), default=0)
        run.applied_before = min(applied, restored.base_index + len(restored.entries))
        run.address = self.world.rpc_address(host)
        settings = self.world.settings(host)
        has_join_list = any(settings.get(f"server.server_join.{key}") for key in ("retry_join", "start_join"))
        has_data = restored.snapshot is not None or len(restored.entries) > 1
        run.waits_to_be_added = not has_join_list and (has_data or bool(settings.get("raftsim.join")))
        self.runs.append(run)
        self._hosts[identity.server_id] = host

    def _ledger(self, history_id: str) -> Ledger:
        if history_id not in self.ledgers:
            self.ledgers[history_id] = Ledger(history_id)
        return self.ledgers[history_id]

    def _on_commit(self, run: ServerRun, commit_index: int) -> None:
        ledger = run.ledger
        for index in range(len(ledger.versions), commit_index + 1):
            entry = run.entry(index)
            if entry is None:
                self.results.undecided = f"{run.host} committed entry {index}, whose contents are unknown"
                return
            ledger.commit(entry, self.world.now)
            self.latest = ledger.latest
            if index == 1 and ledger.parent is None:
                self._on_bootstrap(run)

    def _on_bootstrap(self, run: ServerRun) -> None:
        if self._has_bootstrapped and 2 * len(self._emptied_hosts) <= self.fewest_servers:
            message = (
                f"{run.host} is the leader of a second cluster, although only {len(self._emptied_hosts)} of at least "
                f"{self.fewest_servers} servers were empty"
            )
            self.results.fail(BOOTSTRAP, self.world.now, run.host, message)
        self._has_bootstrapped = True

    def _on_snapshot_chunk(self, run: ServerRun, install: Install) -> None:
        transfer = run, install.term, install.meta.index
        self._snapshot_bytes[transfer] += len(install.data)
        size = self._snapshot_sizes[transfer] = max(self._snapshot_sizes[transfer], install.offset + len(install.data))
        if self._snapshot_bytes[transfer] > _SNAPSHOT_COPIES * size + _SNAPSHOT_SLACK_BYTES:
            message = f"{run.host} received {self._snapshot_bytes[transfer]} bytes for {size} bytes of one snapshot"
            self.results.fail(CATCH_UP, self.world.now, run.host, message)

    # What a request may observe

    def longest_reading(self, elapsed_s: float) -> float:
        """Return the most that any server's clock may have advanced in `elapsed_s` seconds."""
        return elapsed_s * self._fastest_clock + self._clock_jumps_s

    def were_in_contact(self, first: str, second: str, start: float, end: float) -> bool:
        """Return whether the servers with these IDs certainly reached each other throughout a period."""
        gap_s = self.deliveries.longest_gap_s(first, second, start, end)
        return first == second or self.longest_reading(gap_s) < CONTACT_GAP_S

    def applied_before_restart(self, call: Call) -> int:
        """Return the index below which the responding server's state would have been rewound by a restart."""
        run = self.running.get(call.via)
        return run.applied_before if run is not None and run.started_at < call.sent_at else 0

    def receivers(self, call: Call) -> list[ServerRun]:
        """Return the servers that may have received a request."""
        return [run for run in self.runs if run.ended_at >= call.sent_at and call.via in ("", run.host)]

    def histories(self, call: Call) -> list[Ledger]:
        return list(dict.fromkeys(run.ledger for run in self.receivers(call)))

    def local_views(self, call: Call) -> list[View]:
        """Return the views that the receiving server had during a request."""
        runs = self.receivers(call)
        views = [view for run in runs for view in run.views_since(call.sent_at)]
        ran_throughout = call.via and any(
            run.started_at < call.sent_at and run.ended_at > self.world.now for run in runs
        )
        return views if ran_throughout else [View(), *views]

    def leader_views(self, call: Call) -> list[View]:
        """Return the views during a request of every leader that hadn't been superseded before the request."""
        committed = {ledger: ledger.at(call.sent_at) for ledger in self.histories(call)}
        views = []
        for run in self.runs:
            if run.ended_at >= call.sent_at and run.ledger in committed:
                was_leader = False
                for view in run.views_since(call.sent_at):
                    # A leader may be deposed between confirming a read and responding to it.
                    was_leader = was_leader or (view.role == LEADER and view.term >= committed[run.ledger].entry.term)
                    if was_leader:
                        views.append(view)
        return views

    def versions(self, call: Call) -> Iterator[Version]:
        """Yield the versions that a request may observe, starting with each history's newest."""
        if not call.stale:
            for ledger in self.histories(call):
                yield from reversed(ledger.versions[max(1, ledger.at(call.sent_at).index) :])
            return
        applied_index = min(view.applied_index for view in self.local_views(call))
        for ledger in self.histories(call):
            for ancestor in ledger.lineage():
                yield from reversed(ancestor.versions[max(1, applied_index) :])

    def find(self, call: Call, matches: Callable[[Version], object]) -> Version | None:
        return next(filter(matches, self.versions(call)), None)

    def fail(self, check: str, call: Call, problem: str) -> None:
        self.results.fail(check, self.world.now, call.via or call.user, f"{call} {problem}")
