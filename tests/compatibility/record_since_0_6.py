"""Records the formats that 0.6.0 added. record_commit.py calls this, and test_stored_since_0_6.py reads the data."""

import json
import shutil

from tests.compatibility.commit_runner import PORT_OPTIONS, CommitRunner
from tests.compatibility.stored import HERE, ZONES_RESULTS, read

# messages.py prints no discovery messages, and its random ones may leave these fields at their defaults.
PRINT_MESSAGES = """
import json
from raftsim.network.wire.discovery_messages import Answer, DiscoveryRequest, encode_discovery
from raftsim.network.wire.message_codec import encode
from raftsim.raft.messages import Vote, VoteReply
from raftsim.server.discovery_view import DiscoveryView
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.requests import Join, Relay
from raftsim.trace.event_json import plain

view = DiscoveryView(PeerInfo("n3", "n3.global", "10.0.0.3:4647", 3))
for encoder, message in (
    (encode, Vote(2, "n2", "n1", 5, 1, incarnation=7)),
    (encode, VoteReply(2, "n1", "n2", True, incarnation=8, candidate_incarnation=7)),
    (encode, Relay("n2", "n1", 1, Join("n3", "10.0.0.3:4647"))),
    (encode_discovery, DiscoveryRequest(view, True, indirect=True)),
    (encode_discovery, Answer(view, is_stranger=True)),
):
    print(json.dumps({"fields": plain(message), "frame": encoder(message).hex()}))
"""

# A generated plan has only a few triggers, so this combines the steps of many plans.
PRINT_PLAN_WITH_EVERY_TRIGGER = """
from dataclasses import replace
from raftsim.bughunt.plans.plan_file import plan_text
from raftsim.bughunt.swarm.plan_generator import generate

plans = [generate(seed, 5) for seed in range(500)]
examples = {
    step.arguments.get("trigger", step.action): step
    for plan in plans
    for step in plan.steps
    if step.action in ("regrow", "toggle_votes") or (step.action, step.arguments.get("server")) == ("crash", "subject")
}
in_order = sorted(examples.values(), key=lambda step: step.at_s)
steps = tuple(replace(step, number=number) for number, step in enumerate(in_order, 1))
print(plan_text(replace(plans[0], setup={}, steps=steps), "every-trigger.yaml"), end="")
"""

PRINT_PLAN_WITH_STRANGERS = """
from itertools import count
from raftsim.bughunt.agent_swarm.planning import generate
from raftsim.bughunt.plans.plan_file import plan_text

plan = next(
    plan
    for plan in (generate(seed, 5) for seed in count())
    if {"balancer", "strangers", "calm_start", "fast_first_election"} <= plan.setup.keys()
    and any(step.action == "replace_disk" for step in plan.steps)
    and any("delay_s" in step.arguments for step in plan.steps)
)
print(plan_text(plan, "strangers.yaml"), end="")
"""

SAVE_SHOP = """
import sys
from pathlib import Path
from shop import NUMBERS, Order, Shop

Path(sys.argv[1]).write_bytes(b"".join(Shop(list(map(Order, NUMBERS))).__machine__().snapshot()))
"""

# A stall or a clog would end at a time on the recording machine's monotonic clock, so these faults have no duration.
FAULT_COMMANDS = (
    "link n1 n2 -cut",
    "heal -all",
    "partition n1,n2 n3",
    "link n1 n2 -delay=20ms -loss=1% -bandwidth=20mbit",
    "node disk n2 -slow=2",
    "node clock n2 -rate=1.5",
    "node slow n1 -apply=1ms",
    "node disk n3 -rot=100",
)


def record(runner: CommitRunner) -> None:
    runner.save("votes-and-joins.jsonl", runner.python("-c", PRINT_MESSAGES))
    runner.save("every-trigger.yaml", runner.python("-c", PRINT_PLAN_WITH_EVERY_TRIGGER))
    runner.save("strangers.yaml", runner.python("-c", PRINT_PLAN_WITH_STRANGERS))
    for name, (command, *options) in ZONES_RESULTS.items():
        runner.save(name, runner.raftsim(command, "zones.yaml", *options))
    runner.raftsim("run", "zones.yaml", "-seed=1", f"-trace={runner.output}/zones.jsonl.gz")
    _record_shop(runner)
    _record_faults(runner)


def _record_shop(runner: CommitRunner) -> None:
    shutil.copy(HERE / "shop.py", runner.work)
    runner.python("-c", SAVE_SHOP, runner.output / "shop.bin")
    runner.raftsim("run", "deploy.yaml", "-seed=1", f"-trace={runner.output}/deploy.jsonl.gz")


def _record_faults(runner: CommitRunner) -> None:
    """Record a stopped cluster with injected faults, and what `cluster status` and `record` make of them."""
    shutil.rmtree(runner.home)
    runner.raftsim("cluster", "start", "-name=stored", *PORT_OPTIONS)
    try:
        runner.raftsim("var", "put", "app/last", "number=1")
        for command in FAULT_COMMANDS:
            runner.raftsim("cluster", *command.split(), "-name=stored")
    finally:
        runner.raftsim("cluster", "stop", "-name=stored")
    path = runner.data_of("n1").with_name("agent.json")
    config = read(path)
    config["raftsim"]["fast_first_election"] = False
    path.write_text(json.dumps(config))
    status = runner.raftsim("cluster", "status", "-name=stored", "-json")
    scenario = runner.raftsim("record", "-name=stored")
    runner.archive_home(runner.output / "faults", [])
    runner.save("faults/status.json", status)
    runner.save("faults/recorded.yaml", scenario)
