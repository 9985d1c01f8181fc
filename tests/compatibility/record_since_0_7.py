"""Records the formats that 0.7.0 added. record_commit.py calls this, and test_stored_since_0_7.py reads the data."""

import json
import shutil

from tests.compatibility.commit_runner import PORT_OPTIONS, CommitRunner
from tests.compatibility.stored import ADDRESSES, COMPARISON, HERE
from tests.polling import wait_until

# messages.py prints no discovery or client messages, and its random ones may leave these fields at their defaults.
PRINT_MESSAGES = """
import json
from raftsim.network.wire.client_protocol import OwnerHello, encode_hello
from raftsim.network.wire.discovery_messages import DiscoveryRequest, encode_discovery
from raftsim.network.wire.message_codec import encode
from raftsim.server.discovery_view import DiscoveryView
from raftsim.server.peer_messages import CommitProbe, Known, MemberInfo, PeerInfo
from raftsim.trace.event_json import plain

info = PeerInfo("n3", "n3.global", "10.0.0.3:4647", 3, bootstraps_alone=True)
for encoder, message in (
    (encode, CommitProbe("n2", "n1", "synced", 1.5, 0.25, "No space left on device")),
    (encode, MemberInfo("n2", "n1", (Known(info, "", 1),))),
    (encode_discovery, DiscoveryRequest(DiscoveryView(info), True, process="process")),
    (encode_hello, OwnerHello("cluster", "token")),
):
    print(json.dumps({"fields": plain(message), "frame": encoder(message).hex()}))
"""

SAVE_SWARM_PLANS = """
import sys
from dataclasses import replace
from itertools import count
from pathlib import Path
from raftsim.bughunt.agent_swarm import planning
from raftsim.bughunt.plans.plan_file import plan_text
from raftsim.bughunt.swarm import plan_generator

def save(name, plan):
    Path(sys.argv[1], name).write_text(plan_text(plan, name))

actions = {"power_off", "fail_snapshot", "strain_disks", "expire_lease", "replace_leader"}
plans = (plan_generator.generate(seed, 5) for seed in count())
save("new-actions.yaml", next(plan for plan in plans if actions <= {step.action for step in plan.steps}))
for drill in ("survive_errors", "replace_leader", "wipe_first_server"):
    plans = (planning.generate(seed, 5) for seed in count())
    plan = next(plan for plan in plans if drill in str(plan.setup["drill"]))  # one drill, or a list of them
    save(f"drill-{drill}.yaml", replace(plan, steps=()))
"""

SAVE_NOTES = """
import sys
from pathlib import Path
from notes import INITIAL, Notes
from raftsim.machine.base import run_to_completion

notes = Notes(dict(INITIAL))
machine = notes.__machine__()
Path(sys.argv[1], "notes-initial.bin").write_bytes(run_to_completion(machine.class_defaults.encode(1 << 20)))
notes.add()
Path(sys.argv[1], "notes.bin").write_bytes(b"".join(machine.snapshot()))
"""

# The servers' logs aren't stored. Rotating n1's twice moves its events to history.log, which is.
PRINT_HISTORY = """
import json
import sys
from dataclasses import asdict
from pathlib import Path
from raftsim.local_cluster.cluster_spec import load_plan
from raftsim.local_cluster.history import read_history, rotate_log

directory = Path(sys.argv[1])
for _ in range(2):
    rotate_log(directory / "n1")
    (directory / "n1/agent.log").touch()
for log in directory.glob("*/agent.log"):
    log.unlink()
print(json.dumps([asdict(event) for event in read_history(directory, load_plan(directory))]))
"""

RESIZER = "raftsim.local_cluster.resize.Resizer"
NODE = "raftsim.local_cluster.local_node.ClusterNode"


def record(runner: CommitRunner) -> None:
    runner.save("protocol-11.jsonl", runner.python("-c", PRINT_MESSAGES))
    runner.python("-c", SAVE_SWARM_PLANS, runner.output)
    shutil.copy(HERE / "notes.py", runner.work)
    runner.python("-c", SAVE_NOTES, runner.output)
    runner.raftsim("run", "power-loss.yaml", "-seed=1", f"-trace={runner.output}/power-loss.jsonl.gz")
    runner.save("comparison.json", json.dumps(json.loads(runner.raftsim(*COMPARISON))))  # without the indentation
    shutil.move(runner.work / "comparison", runner.output)
    _record_resized_cluster(runner)
    _record_raised_indexes(runner)


def _record_resized_cluster(runner: CommitRunner) -> None:
    """Record a cluster that has deleted n3, and whose commands to add n4 and to remove n2 were killed."""
    shutil.rmtree(runner.home)
    runner.raftsim("cluster", "start", "-name=stored", *PORT_OPTIONS)
    try:
        runner.raftsim("var", "put", "app/last", "number=1")
        runner.raftsim("operator", "raft", "compaction", "-threshold-entries=1000")  # n1 logs the request's details.
        runner.raftsim(*_node_command("remove n3"))
        runner.interrupt_at(f"{RESIZER}._finish_joining", *_node_command("add -voter"))
        runner.interrupt_at(f"{RESIZER}._delete", *_node_command("remove n2"))
        runner.raftsim(*_node_command("power-off n2"))
        runner.interrupt_at(f"{RESIZER}.finish_changes", "cluster", "start", "-name=stored")  # marks n2 as removed
        for command in ("pause n4", "slow n4 -apply=1ms", "kill n4"):
            runner.raftsim(*_node_command(command))
    finally:
        runner.raftsim("cluster", "stop", "-name=stored")
    runner.interrupt_at(f"{NODE}.launch", *_node_command("start n1"))
    runner.interrupt_at(f"{NODE}.wipe", *_node_command("wipe n4"))
    history = runner.python("-c", PRINT_HISTORY, runner.home / "clusters/stored")
    runner.archive_home(runner.output / "resized", [])
    runner.save("resized/history.json", history)


def _node_command(words: str) -> tuple[str, ...]:
    return "cluster", "node", *words.split(), "-name=stored"


def _record_raised_indexes(runner: CommitRunner) -> None:
    """Record a server whose snapshot and log each have a recovery, a job's policy, and a token with an empty list."""
    shutil.rmtree(runner.home)
    (runner.work / "job.hcl").write_text('namespace "default" { policy = "read" }')
    runner.raftsim("cluster", "start", "-name=stored", "-nodes=1", "-acl", *PORT_OPTIONS)
    try:
        token = runner.raftsim("acl", "bootstrap", "-json")
        runner.environment["NOMAD_TOKEN"] = json.loads(token)["SecretID"]
        paths = _recover_and_write(runner, "snapshot")
        _take_snapshot(runner)
        paths += _recover_and_write(runner, "log")
        responses = {path: json.loads(runner.raftsim("operator", "api", path)) for path in paths}
        (runner.output / "raised").mkdir()
        runner.raftsim("operator", "snapshot", "save", runner.output / "raised/backup.snap")
    finally:
        runner.environment.pop("NOMAD_TOKEN", None)
        runner.raftsim("cluster", "stop", "-name=stored")
    runner.archive_home(runner.output / "raised", ["n1"])
    runner.save("raised/token.json", token)
    runner.save("raised/responses.json", json.dumps(responses))


def _take_snapshot(runner: CommitRunner) -> None:
    directory = runner.data_of("n1") / "server/raft/snapshots"
    earlier = set(directory.glob("*.snap"))
    runner.raftsim("operator", "raft", "compaction", "-threshold-entries=1", "-trailing-entries=0")
    runner.raftsim("var", "put", "app/last", "number=1")
    wait_until(lambda: set(directory.glob("*.snap")) - earlier)


def _recover_and_write(runner: CommitRunner, name: str) -> list[str]:
    """Recover the server from a peers.json file, write one object of each kind, and return their paths in the API."""
    runner.raftsim("cluster", "stop", "-name=stored")
    (runner.data_of("n1") / "server/raft/peers.json").write_text(json.dumps([ADDRESSES["n1"]]))
    runner.raftsim("cluster", "start", "-name=stored")
    job = "-namespace=default", f"-job={name}", "-group=group", "-task=task"
    runner.raftsim("acl", "policy", "apply", *job, name, "job.hcl")
    runner.raftsim("var", "put", f"app/{name}", "number=1")
    body = json.dumps({"Name": name, "Type": "management", "Policies": []})
    token = json.loads(runner.raftsim("operator", "api", "/v1/acl/token", stdin=body))
    return [f"/v1/acl/policy/{name}", f"/v1/var/app/{name}", f"/v1/acl/token/{token['AccessorID']}"]
