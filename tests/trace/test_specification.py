"""Runs conform to etcd's TLA+ specification of Raft, and runs with planted bugs do not."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path
from subprocess import PIPE

import pytest

from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.run_with_mutant import player, trap_file
from raftsim.scenario.language.load import load, parse
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.record_replay import play_traced
from tests.docs.compare import agrees
from tests.docs.pages import DOCS, blocks
from tests.trace.tlc import difference, environment, lay_out, needs_tlc

pytestmark = [needs_tlc]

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
  - calm: true
  - put: 1
  - until: {converged: true}
"""
PLANTED = [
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


def judged(scenario: Scenario, seed: int, folder: Path, mutant: str = "") -> int | None:
    play_traced(scenario, seed, lambda _: None, str(folder / "trace.jsonl"), player(mutant), mutant)
    return difference(folder / "trace.jsonl", folder)


def check_random_faults(seed: int, folder: Path) -> None:
    assert judged(parse(FAULTS, "faults.yaml"), seed, folder) is None


def check_planted_bug(id: str, folder: Path) -> None:
    trap = load(str(trap_file(CATALOGUE[id])))
    assert judged(trap, 1, folder, id) is not None
    assert judged(trap, 1, folder) is None


@pytest.mark.parametrize("seed", range(1, 4))
def test_a_run_with_random_faults_conforms(seed: int, tmp_path: Path) -> None:
    check_random_faults(seed, tmp_path)


@pytest.mark.parametrize("id", PLANTED[:4])
def test_a_run_with_a_planted_bug_differs(id: str, tmp_path: Path) -> None:
    check_planted_bug(id, tmp_path)


def test_the_example_of_the_page(tmp_path: Path) -> None:
    (example,) = (block for block in blocks(DOCS / "how-to" / "read-a-trace.md") if block.language == "shell-session")
    lay_out(tmp_path)
    variables = environment(tmp_path)
    variables["PATH"] = f"{Path(sys.executable).parent}:{variables['PATH']}"
    for command in example.commands():
        done = subprocess.run(
            ["bash", "-c", command.text], cwd=tmp_path, env=variables, stdout=PIPE, text=True, check=False
        )
        assert agrees(command.output, done.stdout, varies=False), done.stdout


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(4, 41))
def test_more_runs_with_random_faults_conform(seed: int, tmp_path: Path) -> None:
    check_random_faults(seed, tmp_path)


@pytest.mark.soak
@pytest.mark.parametrize("id", PLANTED[4:])
def test_more_runs_with_planted_bugs_differ(id: str, tmp_path: Path) -> None:
    check_planted_bug(id, tmp_path)
