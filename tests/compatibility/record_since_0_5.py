"""Records the formats that 0.5.0 added. record_commit.py calls this, and test_stored_since_0_5.py reads the data."""

import json
import shutil

from tests.compatibility.commit_runner import PORT_OPTIONS, SWAP_STATE, CommitRunner
from tests.compatibility.stored import ADDRESSES, HERE, SERVERS, read
from tests.polling import wait_until

# The random messages of messages.py may leave these fields at their defaults.
PRINT_MESSAGES = """
import json
from raftsim.network.wire.message_codec import encode
from raftsim.server.peer_messages import Known, MemberInfo, PeerInfo, Ping, Probe
from raftsim.server.requests import ChangeMembership, Join, Relay
from raftsim.trace.event_json import plain

info = PeerInfo("n3", "n3.global", "10.0.0.3:4647", 3, join_id="process")
for message in (
    Ping("n2", "n1", probe=Probe("n1", "n3", 2, 7, 1.5, "10.0.0.3:4647", True, "process", "10.0.0.4:4647")),
    Ping("n2", "n1", silent=("n3",)),
    MemberInfo("n2", "n1", (Known(info, "", 1),)),
    Relay("n2", "n1", 1, Join("n3", "10.0.0.3:4647", "process", 9)),
    Relay("n2", "n1", 2, ChangeMembership((("remove", "n3", ""),), "dead")),
):
    print(json.dumps({"fields": plain(message), "frame": encode(message).hex()}))
"""

# A generated plan has only a few actions, so this combines the steps of many plans.
PRINT_PLAN_WITH_EVERY_ACTION = """
from dataclasses import replace
from raftsim.bughunt.agent_swarm.planning import generate
from raftsim.bughunt.plans.plan_file import plan_text

plans = [generate(seed, 5) for seed in range(500)]
examples = {
    (step.action, step.arguments.get("kind"), step.arguments.get("fault")): step
    for plan in plans
    for step in plan.steps
}
in_order = sorted(examples.values(), key=lambda step: step.at_s)
steps = tuple(replace(step, number=number) for number, step in enumerate(in_order, 1))
plan = next(
    plan
    for plan in plans
    if {"join_limit", "minority", "drill"} <= plan.setup.keys() and "degraded" in str(plan.setup["drill"])
)
print(plan_text(replace(plan, steps=steps), "every-action.yaml"), end="")
"""

FILL_LEDGER = """
import asyncio
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from ledger import IN_LOG, IN_SNAPSHOT, Declined, Ledger
from raftsim.client import ResultLost
from raftsim.embed import serve
from raftsim.server import restore_expiry
from raftsim.server.operator_restore import restore_steps

async def main(data_dir, address, http, backup):
    config = {"server": {"raft_snapshot_threshold": 10}}
    async with serve(Ledger, data_dir=data_dir, bind=address, peers=[address], config=config) as raft:
        await raft.call(Ledger.pay, "rent", IN_SNAPSHOT)
        with suppress(ResultLost):
            await raft.call(Ledger.lose_result)
        while not any(Path(data_dir).rglob("*.snap")):
            with suppress(Declined):
                await raft.call(Ledger.pay, "rent", [])
            await asyncio.sleep(0.1)

    restore_expiry.MAX_IDLE_S = 0.1
    async with serve(Ledger, data_dir=data_dir, bind=address, peers=[address], http=http) as raft:
        await raft.call(Ledger.pay, "rent", IN_LOG)
        save = [sys.executable, "-m", "raftsim", "operator", "snapshot", "save", backup]
        await asyncio.to_thread(subprocess.check_call, save)
        begun = await raft._request(next(restore_steps([], saved_index=0)))
        while raft.commit_index <= begun.value["index"]:  # until the leader aborts the restore
            await asyncio.sleep(0.1)

asyncio.run(main(*sys.argv[1:]))
"""


def record(runner: CommitRunner) -> None:
    runner.save("protocol-10.jsonl", runner.python("-c", PRINT_MESSAGES))
    runner.save("every-action.yaml", runner.python("-c", PRINT_PLAN_WITH_EVERY_ACTION))
    runner.raftsim("run", "joins.yaml", f"-trace={runner.output}/joins.jsonl.gz")
    _record_scenario(runner)
    _record_ledger(runner)
    _record_waiting_server(runner)
    _record_id_change(runner)
    _record_removal(runner)
    _record_unfinished_recovery(runner)


def _record_scenario(runner: CommitRunner) -> None:
    trace = "removals.jsonl.gz"
    runner.raftsim("run", "removals.yaml", "-tier=agent", "-seed=1", f"-trace={trace}", "-report=report.html")
    for name in (trace, "report.json"):
        shutil.move(runner.work / name, runner.output)


def _record_ledger(runner: CommitRunner) -> None:
    """Record an embedded server with a plain class in its snapshot and its log, which ends with an aborted restore."""
    shutil.rmtree(runner.home)
    shutil.copy(HERE / "ledger.py", runner.work)
    http = f"127.0.0.1:{SERVERS['n1']}"
    runner.python("-c", FILL_LEDGER, runner.data_of("n1"), ADDRESSES["n1"], http, runner.output / "ledger.snap")
    runner.archive_home(runner.output / "ledger", [])


def _record_waiting_server(runner: CommitRunner) -> None:
    """Record a server that has reserved an incarnation, but hasn't found the other initial servers."""
    shutil.rmtree(runner.home)
    runner.interrupt_at("raftsim.agent.agent.WaitingServer", *_agent(runner), "-bootstrap-expect=3", *PORT_OPTIONS)
    runner.archive_home(runner.output / "waiting", [])


def _record_id_change(runner: CommitRunner) -> None:
    """Record a server in the middle of a recovery at a new address, which gives it a new ID."""
    shutil.rmtree(runner.home)
    runner.raftsim("cluster", "start", "-name=stored", "-nodes=1", "-raft-protocol=3", *PORT_OPTIONS)
    try:
        runner.raftsim("var", "put", "app/last", "number=1")
    finally:
        runner.raftsim("cluster", "stop", "-name=stored")
    (runner.data_of("n1") / "server/raft/peers.json").write_text(json.dumps([ADDRESSES["n2"], ADDRESSES["n3"]]))
    ports = f"-http-port={SERVERS['n2']}", f"-rpc-port={SERVERS['n2'] + 1}"
    runner.interrupt_at(SWAP_STATE, *_agent(runner), "-raft-protocol=3", *ports)
    runner.archive_home(runner.output / "new-id", [])


def _record_removal(runner: CommitRunner) -> None:
    """Record a cluster that has removed n3. The removal is in n1's snapshot, and n2 still has its whole log."""
    shutil.rmtree(runner.home)
    runner.raftsim("cluster", "start", "-name=stored", *PORT_OPTIONS)
    try:
        _restart_with_retry_join(runner, "n3")
        runner.raftsim("operator", "raft", "remove-peer", f"-peer-address={ADDRESSES['n3']}")
        runner.raftsim("operator", "raft", "compaction", "-threshold-entries=1", "-trailing-entries=0")
        runner.raftsim("var", "put", "app/last", "number=1")
        wait_until(lambda: any(runner.data_of("n1").glob("server/raft/snapshots/*.snap")))
    finally:
        runner.raftsim("cluster", "stop", "-name=stored")
    runner.archive_home(runner.output / "removed", ["n1", "n2"])


def _restart_with_retry_join(runner: CommitRunner, name: str) -> None:
    """Give a server a join ID, which the record of its removal then includes."""
    path = runner.data_of(name).with_name("agent.json")
    config = read(path)
    config["server"]["server_join"] = {"retry_join": [ADDRESSES["n1"]]}
    path.write_text(json.dumps(config))
    runner.raftsim("cluster", "node", "restart", "-name=stored", name)


def _record_unfinished_recovery(runner: CommitRunner) -> None:
    """Record the same cluster after it lost n2's disk, just before `cluster recover` adds n2 back."""
    runner.restore_paths()
    for name in ("n2", "n3"):
        shutil.rmtree(runner.data_of(name))
    module = "ops.recovery.attempt" if (runner.source / "raftsim/ops/recovery").is_dir() else "local_cluster.recovery"
    rejoin = f"raftsim.{module}.Recovery._rejoin"
    try:
        runner.interrupt_at(rejoin, "cluster", "recover", "-name=stored", "-yes")
    finally:
        runner.raftsim("cluster", "stop", "-name=stored")
    runner.archive_home(runner.output / "unfinished", [])


def _agent(runner: CommitRunner) -> tuple[str, ...]:
    return "agent", "-server", "-node=n1", "-bind=127.0.0.1", f"-data-dir={runner.data_of('n1')}"
