"""List the cases, each with the growth that its job needs.

A need follows from the job, never from a measurement. An operation that doesn't touch what grows needs the same CPU
time, and an operation that handles ten times as much needs ten times as much. Memory may grow with whatever is kept.
"""

from dataclasses import dataclass
from typing import Final

from benchmarks.growth import agent_workloads as agents
from benchmarks.growth import scenario_workloads as scenarios
from benchmarks.growth import search_workloads as searches
from benchmarks.growth.workload import Workload

CPU_ALLOWANCE: Final = 1.2  # for noise
MEMORY_ALLOWANCE: Final = 1.5  # Lists and dicts grow in steps.
MEMORY_RESOLUTION_MB: Final = 2.0  # Less is rounded up to this, because Python takes memory from the system in blocks.


@dataclass(frozen=True, slots=True)
class KnownMiss:
    """Why a case can't meet its goal for CPU time. `ceiling` is a little above today's growth, to catch regressions."""

    reason: str
    ceiling: float


@dataclass(frozen=True, slots=True)
class Case:
    """An operation that's measured at two sizes.

    Some costs are only due once in a while. A measurement then covers whole cycles of `cycle` operations. If a case
    has a known miss, another case must cover its code within the usual limit.
    """

    name: str
    operation: str
    dimension: str
    sizes: tuple[int, int]
    workload: Workload
    cpu_need: float
    memory_need: float = 10
    cpu_allowance: float = CPU_ALLOWANCE
    cycle: int = 1
    known_miss: KnownMiss | None = None

    @property
    def cpu_limit(self) -> float:
        return self.cpu_need * self.cpu_allowance

    @property
    def memory_limit(self) -> float:
        return self.memory_need * MEMORY_ALLOWANCE


CASES: Final = (
    # Whole agents. Every pair of servers has a connection, so their memory grows with the square of their number.
    Case("followers", "50 HTTP writes", "followers", (2, 20), agents.write_with_followers, 10, memory_need=100),
    Case("clients", "A write from each client", "clients", (50, 500), agents.write_from_clients, 10),
    Case("sessions", "Connect, write, and read", "RPC clients", (50, 500), agents.connect_in_groups, 10),
    Case(
        "burst",
        "The same, all at once",
        "RPC clients",
        (50, 500),
        agents.connect_at_once,
        cpu_need=10,
        known_miss=KnownMiss("Beyond `max_inbound` handshakes, a server closes connections, and clients retry.", 20),
    ),
    Case("variables", "Use one variable", "variables", (2000, 20_000), agents.use_one_variable, 1),
    Case("list", "List them all 5 times", "variables", (2000, 20_000), agents.list_variables, 10),
    Case("backup", "Save and restore", "variables", (2000, 20_000), agents.save_and_restore, 10),
    # Memory has no ratio to an empty baseline, so `timeouts` is the case that limits the memory of blocking queries.
    Case("queries", "50 HTTP writes", "blocking queries", (0, 1000), agents.write_with_blocking_queries, 1, 1000),
    Case("streams", "50 HTTP writes", "event streams", (50, 500), agents.write_with_event_streams, 1),
    Case("timeouts", "Let every query time out", "blocking queries", (100, 1000), agents.time_out_blocking_queries, 10),
    Case("disconnects", "Abandon every query", "blocking queries", (100, 1000), agents.abandon_blocking_queries, 10),
    Case("tokens", "Use one token", "tokens", (1000, 10_000), agents.use_one_token, 1),
    Case("locks", "Use one lock", "locks", (1000, 10_000), agents.use_one_lock, 1),
    Case("expiry", "Let every lock expire", "locks", (500, 5000), agents.expire_locks, 10),
    # Scenarios
    Case("servers", "100 writes", "followers", (2, 20), scenarios.write_with_followers, 10),
    Case("steps", "Write, read, and verify", "steps", (200, 2000), scenarios.write_one_variable, 10),
    Case("keys", "Write, read, and verify", "variables", (200, 2000), scenarios.write_new_variables, 10),
    Case("failovers", "Kill and restart the leader", "failovers", (20, 200), scenarios.fail_over, 10),
    Case("faults", "Never clear faults", "faults", (100, 1000), scenarios.leave_faults, 10),
    Case(
        "replacements",
        "Replace servers",
        "replacements",
        (15, 150),
        scenarios.replace_servers,
        cpu_need=10,
        known_miss=KnownMiss("Until the first snapshot, each new server must replay every earlier replacement.", 20),
    ),
    Case("compacted", "Replace and compact", "replacements", (15, 150), scenarios.replace_servers_with_snapshots, 10),
    Case("removed", "100 writes", "removed peers", (6, 60), scenarios.write_with_removed_peers, 1),
    Case("load", "Run and check clients", "clients", (6, 60), scenarios.run_clients, 10),
    Case("duration", "Run with random faults", "seconds", (15, 150), scenarios.run_with_background_faults, 10),
    Case("conditions", "Check clients' waits", "seconds", (2, 20), scenarios.run_with_conditions, 10),
    Case("outage", "The same without a quorum", "seconds", (5, 50), scenarios.run_without_quorum, 10),
    Case("restores", "Write, save, and restore", "restores", (20, 200), scenarios.restore_snapshots, 10),
    Case(
        "records",
        "100 commands",
        "records",
        (1000, 100_000),
        scenarios.call_large_class,
        cpu_need=1,
        memory_need=100,
        cpu_allowance=2,  # The simulator must sometimes check the whole state.
        cycle=scenarios.BANK_OPERATIONS,
    ),
    Case("report", "`run -report`", "seconds", (5, 50), scenarios.write_report, 10),
    Case("trace", "Check and explain a trace", "seconds", (5, 50), scenarios.read_trace, 10),
    # Property tests and sweeps. Hypothesis keeps every example's choices, but a sweep only needs its totals.
    Case("examples", "A property test", "examples", (10, 100), searches.run_examples, 10),
    Case("rules", "A property test", "writes per rule", (150, 1500), searches.run_long_examples, 10),
    # Garbage accumulates until the first full collection, after about 350 seeds, so both sizes must include one.
    Case("seeds", "`sweep`", "seeds", (500, 5000), searches.sweep_seeds, 10, memory_need=1),
)
