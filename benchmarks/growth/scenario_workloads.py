"""Run scenarios on the protocol tier, and the commands that read their traces."""

import json
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any, Final

from benchmarks.growth.workload import Operations, repeat_command, run_command
from raftsim.replicated import Replicated, command
from raftsim.scenario import Cluster
from raftsim.trace.excerpt import excerpt

COMMANDS: Final = 100  # per operation, for the workloads that send the same commands at every size
BANK_OPERATIONS: Final = 100

# A server that starts must replay the log since the last snapshot. With the default threshold, that part of the log
# grows for the first 8,192 entries, so a longer run would have more work in each start.
_FREQUENT_SNAPSHOTS: Final = {"snapshot": {"threshold": 20, "trailing": 20}}


def _started(**head: Any) -> Cluster:
    cluster = Cluster.simulated(seed=1, on_output=lambda *_: None, **head)
    cluster.wait_for_leader()
    return cluster


def _repeat_steps(count: int, step: Callable[[Cluster, int], object], **head: Any) -> Operations:
    """Yield operations that each take `count` steps on a new cluster, and then run the final checks."""

    def run(cluster: Cluster) -> None:
        for number in range(count):
            step(cluster, number)
        cluster.verify()
        cluster.finish()

    while True:
        yield partial(run, _started(**head))


# Steps


def _write_and_read(cluster: Cluster, number: int, variables: int = 1) -> None:
    path = f"key-{number % variables}"
    cluster.write(path, str(number)).unwrap()
    assert cluster.value(path) == str(number)


def write_one_variable(steps: int) -> Operations:
    return _repeat_steps(steps, _write_and_read)


def write_new_variables(variables: int) -> Operations:
    return _repeat_steps(variables, partial(_write_and_read, variables=variables))


def fail_over(failovers: int) -> Operations:
    def fail_over_once(cluster: Cluster, number: int) -> None:
        old = cluster.kill("leader")
        cluster.wait_for_leader()
        _write_and_read(cluster, number)
        cluster.restart(old)
        cluster.until({"converged": True})

    return _repeat_steps(failovers, fail_over_once, cluster=_FREQUENT_SNAPSHOTS)


def leave_faults(faults: int) -> Operations:
    def add_fault(cluster: Cluster, number: int) -> None:
        cluster.link({"from": "n1", "to": "n2", "delay": f"{1000 + number}us"})
        cluster.write("key", str(number)).unwrap()

    return _repeat_steps(faults, add_fault)


def restore_snapshots(restores: int) -> Operations:
    def restore(cluster: Cluster, number: int) -> None:
        _write_and_read(cluster, number)
        cluster.save(f"backup-{number}")
        cluster.write("key-0", "lost").unwrap()
        cluster.restore(f"backup-{number}")
        assert cluster.value("key-0") == str(number)

    return _repeat_steps(restores, restore)


# Servers and removed peers


def write_with_followers(followers: int) -> Operations:
    cluster = _started(cluster={"nodes": 3})
    for _ in range(followers - 2):
        cluster.join(1)
    while True:
        yield partial(cluster.put, COMMANDS, via="leader")


def _replace_server(cluster: Cluster, number: int) -> None:
    cluster.join(1)
    cluster.leave(f"n{number + 1}")
    cluster.wait_for_leader()
    cluster.write("key", str(number)).unwrap()


def replace_servers(replacements: int) -> Operations:
    return _repeat_steps(replacements, _replace_server)


def replace_servers_with_snapshots(replacements: int) -> Operations:
    return _repeat_steps(replacements, _replace_server, cluster=_FREQUENT_SNAPSHOTS)


def write_with_removed_peers(removed: int) -> Operations:
    cluster = _started()
    for number in range(removed):
        _replace_server(cluster, number)
    while True:
        yield partial(cluster.put, COMMANDS, via="leader")


# Clients


def run_clients(clients: int) -> Operations:
    group = {"name": "app", "count": clients, "keys": clients, "rate": f"{10 * clients}/s", "retry": "same_id"}
    return _repeat_steps(1, lambda cluster, _: cluster.run("3s"), clients=[group])


def run_with_background_faults(seconds: int) -> Operations:
    def run(cluster: Cluster, _: int) -> None:
        cluster.run(seconds)
        cluster.repair()

    group = {"name": "app", "count": 4, "mix": {"put": 4, "get": 4, "cas": 2}}
    background = {"every": "1s", "pick": ["crash", "isolate"], "crash": {"for": "500ms"}, "isolate": {"for": "500ms"}}
    head = {"cluster": _FREQUENT_SNAPSHOTS, "clients": [group], "background": background, "require_effects": False}
    return _repeat_steps(1, run, **head)


def run_with_conditions(seconds: int) -> Operations:
    conditions = [{"unavailable": {"client": "app", "max": "2s"}}, {"latency": {"client": "app", "p99": "2s"}}]

    def run(cluster: Cluster, _: int) -> None:
        cluster.until({"client": "app", "acked": ">= 1"})
        cluster.run(seconds, throughout=conditions)

    return _repeat_steps(1, run, clients=[{"name": "app", "count": 4, "rate": "100/s"}])


def run_without_quorum(seconds: int) -> Operations:
    def run(cluster: Cluster, _: int) -> None:
        cluster.until({"client": "app", "acked": ">= 1"})
        cluster.kill(["n1", "n2"])
        cluster.run(seconds, throughout={"latency": {"client": "app", "p99": "1h"}})
        cluster.repair()

    return _repeat_steps(1, run, clients=[{"name": "app", "count": 32, "rate": "100/s"}])


# A custom state machine


@dataclass
class Account:
    owner: str
    cents: int


@dataclass
class Bank(Replicated):
    accounts: dict[str, Account] = field(default_factory=dict)

    @command
    def open_accounts(self, count: int) -> None:
        self.accounts = {f"account-{number}": Account(f"owner-{number}", 0) for number in range(count)}

    @command
    def deposit(self, name: str) -> int:
        self.accounts[name].cents += 1
        return self.accounts[name].cents


def call_large_class(records: int) -> Operations:
    """Yield runs of BANK_OPERATIONS operations.

    Checks and snapshots of the whole state are rare, so a run is long enough for a snapshot, and ends with the checks.
    """

    def deposit(cluster: Cluster, *, is_last: bool) -> None:
        for number in range(COMMANDS):
            cluster.call(Bank.deposit, f"account-{number % records}").unwrap()
        if is_last:
            cluster.verify()
            cluster.finish()

    while True:
        cluster = _started(machine=Bank)
        cluster.call(Bank.open_accounts, records).unwrap()
        for number in range(1, BANK_OPERATIONS + 1):
            yield partial(deposit, cluster, is_last=number == BANK_OPERATIONS)


# Traces and reports


def _scenario_file(seconds: int) -> str:
    Path("failovers.yaml").write_text(f"""
name: failovers
cluster: {json.dumps(_FREQUENT_SNAPSHOTS)}
clients: [{{name: app, count: 4}}]
background: {{every: 1s, pick: crash, crash: {{for: 500ms}}}}
steps: [run: {seconds}s, clear_faults: true, until: {{converged: true}}]
""")
    return "failovers.yaml"


def write_report(seconds: int) -> Operations:
    return repeat_command("run", _scenario_file(seconds), "-seed=1", "-report=report.html")


def read_trace(seconds: int) -> Operations:
    def read() -> None:
        run_command("judge", "trace.jsonl.gz")
        run_command("explain", "trace.jsonl.gz")
        assert sum(1 for _ in excerpt("trace.jsonl.gz"))  # A report only needs this for a long trace.

    run_command("run", _scenario_file(seconds), "-seed=1", "-trace=trace.jsonl.gz")
    while True:
        yield read
