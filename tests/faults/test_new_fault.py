"""A new module in `faults/kinds/` reaches both swarms and property tests without any other change."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

# The catalog is read on import, so this needs a new process.
PROGRAM = """
import json, sys
from dataclasses import replace

from raftsim.faults import kinds

kinds.__path__.append(sys.argv[1])

from raftsim.bughunt.plans.plan_file import parse_plan, plan_text
from raftsim.bughunt.single_run.plan_runner import swarm_of
from raftsim.testing import ClusterStateMachine
from raftsim.testing.storms import generate_storm


def first_injection(swarm):
    for seed in range(200):
        plan = swarm.generate(seed, 3.0)
        for step in plan.steps:
            if step.arguments.get("fault") == "hiccup":
                alone = parse_plan(plan_text(replace(plan, setup={}, steps=(step,)), "plan.yaml"), "plan.yaml").plan
                swarm.validate(alone)
                events = []
                verdict = swarm.execute(alone, [events.append]).verdict
                faults = [event.subject for event in events if event.kind == "fault"]
                delays = [words[2] for words in faults if words[0] == "slow apply"]
                if "0.0123" in delays or verdict != "pass":  # A step does nothing if it finds no server.
                    return [verdict, delays[0], delays[-1]]


def in_property_test():
    state = ClusterStateMachine()
    state.start_cluster(state.cluster_for(seed=0, nodes=3, snapshot_threshold=5))
    steps = (step for seed in range(200) for step in generate_storm(seed, state._storm_scope()))
    state.inject_storm([next(step for step in steps if "hiccup" in step)])
    state.cluster.write("a", "b")
    state.teardown()
    return state.cluster._recorder.total().faults()


results = {tier: first_injection(swarm_of(tier)) for tier in ("protocol", "agent")}
print(json.dumps({**results, "property": in_property_test()}))
"""


def test_both_swarms_draw_store_inject_and_clear_a_new_fault(tmp_path):
    shutil.copy(Path(__file__).with_name("throwaway_fault.py"), tmp_path)
    output = subprocess.check_output([sys.executable, "-c", PROGRAM, tmp_path], timeout=300)
    injected_and_cleared = ["pass", "0.0123", "0.0"]
    assert json.loads(output.splitlines()[-1]) == {
        "protocol": injected_and_cleared,
        "agent": injected_and_cleared,
        "property": {"hiccup": 1},
    }
