"""The simulated election rules of HashiCorp's products give the same failover times as the real library."""

import shutil
from random import Random
from statistics import median

import pytest

from raftsim.grader.libraries.loading import load_library
from raftsim.grader.libraries.pinned import ToolUnavailable
from raftsim.grader.libraries.pinning import pin
from raftsim.grader.simulating.liveness import current_leader
from raftsim.grader.simulating.run import Run
from raftsim.scenario.language.load import parse
from raftsim.sim.world import World

pytestmark = [
    pytest.mark.timeout(900),  # may include compiling Go's standard library
    pytest.mark.go,
    pytest.mark.skipif(shutil.which("go") is None, reason="Go is not installed"),
]
SEEDS = range(60)
LIMIT_S = 60


@pytest.fixture(scope="module")
def library(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("RAFTSIM_HOME", str(tmp_path_factory.mktemp("home")))
        try:
            yield load_library(pin("hashicorp/raft@v1.8.0", print))
        except ToolUnavailable as error:
            pytest.skip(str(error))


def isolate_leader(world, leader, seed):
    """Return the virtual time until the old leader is gone, and until there's a new one."""
    assert world.run_until(leader, LIMIT_S)
    world.run(Random(seed).uniform(2, 4))
    old, started = leader(), world.now
    world.isolate(old)
    assert world.run_until(lambda: leader() != old, LIMIT_S)
    step_down_s = world.now - started
    assert world.run_until(leader, LIMIT_S)
    return step_down_s, world.now - started


def with_library(library, seed, pre_vote):
    run = Run(library, seed)
    run.cluster.settings.update(pre_vote=pre_vote, leader_lease_s=0.5)
    for name in ("n1", "n2", "n3"):
        run.world.start(name)
    return isolate_leader(run.world, lambda: getattr(current_leader(run.world), "name", None), seed)


def with_model(settings, seed):
    world = World(3, seed=seed, settings=settings)
    return isolate_leader(world, world.leader, seed)


def medians(samples):
    return [median(column) for column in zip(*samples, strict=True)]


@pytest.mark.parametrize("version", ["1.7.3", "1.22.0"], ids=["without pre-vote", "with pre-vote"])
def test_model_of_hashicorp_raft_matches_the_library(library, version):
    text = f"name: x\ncluster: {{product: consul, version: {version}, election: [1s, 2s]}}\nsteps: [{{run: 1s}}]"
    settings = parse(text, "x").cluster.settings
    real = medians(with_library(library, seed, settings.pre_vote) for seed in SEEDS)
    model = medians(with_model(settings, seed) for seed in SEEDS)
    assert model == pytest.approx(real, abs=0.25)
