"""Starts the cluster of a Hypothesis example, and reports its evidence when the example ends.

The steps that Hypothesis prints for a failure also run without Hypothesis, so an example may not be in progress.
"""

import random
import sys
from functools import partial
from textwrap import indent
from threading import get_ident
from typing import Final, TypedDict

from hypothesis import event, note
from hypothesis import strategies as st

from raftsim.base.tiers import PROTOCOL
from raftsim.machine.plain_class import MachineFactory
from raftsim.scenario.language.head_types import ClusterSection, Head, HeadWithMachine
from raftsim.scenario.steps.run_context import Line
from raftsim.testing import evidence_totals
from raftsim.testing.evidence import Evidence
from raftsim.testing.evidence_recorder import EventCounts
from raftsim.testing.generated_steps import is_generated
from raftsim.testing.hypothesis_versions import after_example, in_example, is_failure, lost_feature
from raftsim.testing.tested_cluster import TestedCluster

_IGNORED_KEYS: Final = ("needs", "optional")


class ClusterChoices(TypedDict):
    """What Hypothesis chooses about a cluster. A scenario key overrides its choice."""

    seed: int
    nodes: int
    snapshot_threshold: int


@st.composite
def cluster_choices(draw: st.DrawFn, nodes: int | None) -> ClusterChoices:
    return {
        "seed": draw(st.integers(0, 1000)),
        "nodes": draw(st.sampled_from((3, 5))) if nodes is None else nodes,
        "snapshot_threshold": draw(st.integers(2, 10)),
    }


def ignored_keys(head: Head, nodes: int | None) -> list[str]:
    """Return a message for each setting that has no effect on a property test."""
    messages = [
        f"{key!r} has no effect, because it only applies to real products" for key in _IGNORED_KEYS if key in head
    ]
    if "violates" in head:
        messages.append("'violates' doesn't make a property test expect a failure. Use pytest.raises")
    listed = head.get("cluster", {}).get("nodes", nodes)
    if nodes is not None and nodes != (len(listed) if isinstance(listed, list | tuple) else listed):
        messages.append("nodes has no effect, because the 'cluster' key also sets it")
    return messages


def _mutated_cluster_class(mutant: str) -> type[TestedCluster]:
    from raftsim.bughunt.mutants import catalogue, run_with_mutant  # noqa: PLC0415 - only for a mutant

    if mutant not in catalogue.CATALOGUE:
        raise ValueError(f"unknown mutant {mutant!r}. To list them, run 'raftsim mutants -list'")
    cluster_class: type[TestedCluster] = run_with_mutant.package(mutant).module("testing.tested_cluster").TestedCluster
    return cluster_class


def start_example(
    choices: ClusterChoices,
    head: Head,
    machine: str | MachineFactory,
    mutant: str,
    test_name: str = "",
    previous_machine: str | MachineFactory = "",
) -> TestedCluster:
    cluster_class = _mutated_cluster_class(mutant) if mutant else TestedCluster
    chosen: ClusterSection = {
        "nodes": choices["nodes"],
        "snapshot": {"threshold": choices["snapshot_threshold"], "trailing": 0},
    }
    if head.get("machine", machine):
        chosen["snapshot"]["adaptive"] = True
    keys: HeadWithMachine = {
        "machine": machine,
        "previous_machine": previous_machine,
        **head,
        "cluster": chosen | head.get("cluster", {}),
    }
    if not keys["machine"]:
        del keys["machine"]
    if not keys["previous_machine"]:
        del keys["previous_machine"]
    events = EventCounts()
    random_state = random.getstate()
    cluster = cluster_class._simulated(choices["seed"], _Output(), keys, [events])
    random.setstate(random_state)  # The agent tier seeds the global generator, which a strategy must not change.
    cluster._is_generated = is_generated  # A mutant's copy of the package would import its own steps.
    cluster._recorder.evidence.events = events.counts
    cluster._recorder.evidence.tiers.add(keys.get("tier", PROTOCOL))
    if in_example():
        if not after_example(partial(_end_example, cluster, test_name, sys.exception())):
            evidence_totals.add_example(test_name, Evidence(notes={"end": lost_feature("nothing is counted")}))
    elif totals := evidence_totals.current():
        totals.cleanup.callback(cluster._end_program)
    return cluster


def show(text: str) -> None:
    """Add a line to the output of a failing test."""
    if in_example():
        note(text)
    else:
        sys.stdout.write(f"{text}\n")


class _Output:
    """Shows a cluster's lines. Only the test's own thread is in the example, so it also shows the other threads'."""

    def __init__(self) -> None:
        self._thread_id = get_ident()
        self._lines: list[str] = []

    def __call__(self, line: Line) -> None:
        self._lines.append(indent(f"{line.time_s:8.3f}s  {line.text}", "#"))  # The printed steps must remain Python.
        while self._lines and get_ident() == self._thread_id:
            show(self._lines.pop(0))


def _end_example(cluster: TestedCluster, test_name: str, outer_error: BaseException | None) -> None:
    try:
        cluster._end_program()
        if sys.exception() is outer_error:
            cluster._check_state_machine()  # A test that uses the `clusters` strategy may never call `verify`.
    finally:
        error = sys.exception()
        if error is outer_error:
            evidence_totals.add_example(test_name, cluster._recorder.total())
        elif is_failure(error):
            evidence_totals.add_failure(test_name)
        cluster.close()


def record_events(evidence: Evidence) -> None:
    """Add an example's evidence to Hypothesis's statistics."""
    for source, outcomes in evidence.outcomes().items():
        for outcome in outcomes:
            event(f"{source}: {outcome}")
    for fault in evidence.faults():
        event(f"fault took effect: {fault}")
    for noun in +evidence.events:
        event(noun)
