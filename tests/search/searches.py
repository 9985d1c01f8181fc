"""The searches. Each one checks a single seed at a time, and raises an exception if the seed fails."""

import tempfile
from functools import cache, partial
from pathlib import Path
from random import Random

from raftsim.bughunt.agent_swarm import agent_run
from raftsim.bughunt.swarm import swarm_run
from raftsim.grader.simulating.run import Options, Run
from raftsim.scenario.language.load import load
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import PASS
from raftsim.storm.milestones import NON_VOTER_VOTE, RARE_STATES
from tests.agent_sim.steps import random_run
from tests.bughunt.agent_swarm.plans import passes
from tests.check.test_whole import compare
from tests.client.test_client_random_faults import run_seed as run_client
from tests.grader import feature_bugs
from tests.grader.injected_bugs import MY_RAFT
from tests.grader.shapes import SHAPES, shaped
from tests.grader.simulating.test_features import load as load_raft
from tests.scenario.outside import cases, comparison, connections, trial
from tests.scenario.test_bundled import FILES
from tests.search.runner import Search
from tests.server.storage import test_snapshots_crashes as storage_crashes
from tests.sim import test_crash_points as crash_points
from tests.sim.chaos import Chaos

_load_scenario = cache(load)
# The agent swarm promotes too few servers to reach that state reliably.
_AGENT_STATES = [fact for name, fact in RARE_STATES.items() if name != NON_VOTER_VOTE]


def in_turn(choices, seed):
    """Choose an item so that consecutive seeds cover all of them."""
    return list(choices)[seed % len(choices)]


def chaos(seed, for_s):
    Chaos(seed).run_and_recover(for_s)


def swarm(seed):
    result = swarm_run.run(seed)
    assert result.verdict in {"pass", "blocked"}, f"{result.failed_check}: {result.text}"
    return [*result.facts, result.verdict]


def agent_swarm(seed):
    result = passes(agent_run.generate(seed))
    assert result == agent_run.execute(agent_run.generate(seed)), "the second run differs"
    return result.facts


def agent_faults(seed):
    assert random_run(seed, rounds=8) == random_run(seed, rounds=8), "the second run differs"


def scenario(seed):
    file = in_turn(FILES, seed)
    report = run_simulated(_load_scenario(str(file)), seed, lambda _: None)
    assert report.verdict == PASS, f"{file.stem}: {report.reason}"
    return [file.stem]


def figures(seed, tier):
    observed = trial.run_trial(in_turn(cases.all_cases(), seed), tier, seed)
    assert comparison.compare(observed), f"the figures of {observed.case} are too imprecise"


def checkers(seed):
    violated = compare(seed, 10)
    assert not violated, violated


@cache
def _all_cuts(role):
    return list(crash_points.cuts(crash_points.operations(role), every_byte=True))


def cluster_power_loss(seed):
    role = in_turn([crash_points.LEADER, crash_points.FOLLOWER], seed)
    crash_points.sweep(role, [Random(seed).choice(_all_cuts(role))])


def storage_power_loss(seed):
    storage_crashes.sweep(seed, points=3)


def _grade(name, implementation, seed, sizes):
    servers = Random(seed).choice(sizes)
    violation = Run(implementation, seed, Options(servers)).simulate().violation
    assert violation is None, f"{name} with {servers} servers: {violation}"
    return [name]


def grader(seed):
    return _grade(MY_RAFT.name, load_raft(MY_RAFT), seed, (3, 5))


def grader_shape(seed):
    shape = in_turn(SHAPES, seed)
    return _grade(shape, shaped(shape), seed, (3, 5))


def grader_features(seed):
    variant = in_turn(feature_bugs.VARIANTS, seed)
    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory, "raft.py")
        file.write_text(feature_bugs.modified_source(variant))
        return _grade(variant, load_raft(file), seed, range(1, 6))


SEARCHES = {
    "swarm": Search(swarm, share=12, must_reach=[*swarm_run.FACTS, "pass"]),
    "agent-swarm": Search(agent_swarm, share=8, must_reach=_AGENT_STATES),
    "agent-faults": Search(agent_faults),
    "short-chaos": Search(partial(chaos, for_s=2), share=4),
    "long-chaos": Search(partial(chaos, for_s=30), share=2),
    "scenarios": Search(scenario, share=5, must_reach=[file.stem for file in FILES]),
    "figures": Search(partial(figures, tier=connections.PROTOCOL)),
    "agent-figures": Search(partial(figures, tier=connections.AGENT)),
    "client": Search(run_client),
    "checkers": Search(checkers),
    "cluster-power-loss": Search(cluster_power_loss, share=2),
    "storage-power-loss": Search(storage_power_loss),
    "grader": Search(grader),
    "grader-shapes": Search(grader_shape, must_reach=SHAPES),
    "grader-features": Search(grader_features, must_reach=feature_bugs.VARIANTS),
}
