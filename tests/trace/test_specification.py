"""Runs conform to etcd's TLA+ specification of Raft, and runs with mutants do not."""

import subprocess
import sys
from pathlib import Path
from subprocess import PIPE

import pytest

from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.run_reproducer import reproducer_file
from raftsim.bughunt.mutants.run_with_mutant import mutant_runner
from raftsim.scenario.language.load import load, parse
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.record_replay import run_traced
from tests.docs.compare import agrees
from tests.docs.pages import DOCS, blocks
from tests.prerequisites import not_applicable
from tests.trace.tlc import TOOLS, difference, environment, lay_out

pytestmark = [
    pytest.mark.tlc,
    pytest.mark.skipif(not TOOLS, reason=not_applicable("trace conformance is opt-in: set RAFTSIM_TLA_TOOLS")),
]

FAULTS = """\
name: faults
about: Crashes, partitions, lost and duplicated messages at random, while three clients write.
cluster: {nodes: 3, heartbeat: 300ms, election: [700ms, 1400ms]}
background:
  every: {exp: 700ms}
  pick: [crash, partition, loss, duplicate]
  crash: {node: any, for: 1s}
  partition: {split: halves, for: 1s}
  loss: {rate: 20%, for: 1s}
  duplicate: {rate: 30%, for: 1s}
steps:
  - until: {leader: one}
  - put: {count: 6, clients: 3}
    wait: false
  - run: 3s
  - put: {count: 3, clients: 3}
    wait: false
  - run: 1s
  - clear_faults: true
  - put: 1
  - until: {converged: true}
"""
MUTANTS = [
    "pre-vote-binds",
    "half-is-enough",
    "conflict-survives-install",
    "rewrite-in-parts",
    "ack-last-index",
    "any-append-cuts",
    "any-log-gets-the-vote",
    "commit-beyond-verified",
    "commit-prior-term",
    "compacted-taken-for-conflict",
    "count-own-unsynced",
    "half-of-the-votes",
    "heartbeat-commits",
    "late-grants-counted",
    "log-cut-beyond-snapshot",
    "longer-log-gets-the-vote",
    "match-goes-back",
    "match-seeded",
    "pre-votes-counted",
    "promise-before-sync",
    "removed-leader-counts-itself",
    "replies-counted",
    "stale-self-vote",
    "stale-write-completion",
    "term-and-vote-apart",
    "unsorted-quorum",
    "vote-forgotten",
]


def first_violation(scenario: Scenario, seed: int, directory: Path, mutant: str = "") -> int | None:
    run_traced(scenario, seed, lambda _: None, str(directory / "trace.jsonl"), mutant_runner(mutant), mutant)
    return difference(directory / "trace.jsonl", directory)


@pytest.mark.parametrize("seed", range(1, 41))
def test_run_with_random_faults_conforms(seed: int, tmp_path: Path) -> None:
    assert first_violation(parse(FAULTS, "faults.yaml"), seed, tmp_path) is None


@pytest.mark.parametrize("mutant", MUTANTS)
def test_reproducer_conforms_only_without_its_mutant(mutant: str, tmp_path: Path) -> None:
    reproducer = load(str(reproducer_file(CATALOGUE[mutant])))
    assert first_violation(reproducer, 1, tmp_path, mutant) is not None
    assert first_violation(reproducer, 1, tmp_path) is None


def test_example_in_the_manual(tmp_path: Path) -> None:
    (example,) = (block for block in blocks(DOCS / "how-to" / "read-a-trace.md") if block.language == "shell-session")
    lay_out(tmp_path)
    variables = environment(tmp_path)
    variables["PATH"] = f"{Path(sys.executable).parent}:{variables['PATH']}"
    for command in example.commands():
        done = subprocess.run(
            ["bash", "-c", command.text], cwd=tmp_path, env=variables, stdout=PIPE, text=True, check=False
        )
        assert agrees(command.output, done.stdout, varies=False), done.stdout
