"""Hypothesis strategies for property tests: simulated clusters, and faults and membership changes as scenario steps.

Hypothesis prints the run's full output for the smallest failing example.
"""

from typing import Final, Unpack

from hypothesis import strategies as st

from raftsim.machine.plain_class import MachineFactory
from raftsim.scenario.language.head_types import Head
from raftsim.testing.examples import cluster_choices, ignored_keys, start_example
from raftsim.testing.generated_steps import CHANGES, LISTED_FAULTS, SINGLE_FAULTS
from raftsim.testing.tested_cluster import Step, TestedCluster

# Maximum number of steps in a list. The average length is about 20% lower, because very short lists would miss bugs
# that need several faults in a row.
MAX_STEPS: Final = 20


def fault_steps() -> st.SearchStrategy[Step]:
    """Generate a step that injects or clears a fault, or lets time pass. Pass it to `TestedCluster.fault`."""
    return st.sampled_from(SINGLE_FAULTS)


def membership_changes() -> st.SearchStrategy[Step]:
    """Generate a step that tries to add, promote, demote, or remove servers. Pass it to `TestedCluster.fault`.

    Half of the steps don't wait for the response, so that later faults and changes overlap with them.
    """
    return st.sampled_from(CHANGES)


@st.composite
def faults(draw: st.DrawFn, most: int = MAX_STEPS, *, membership: bool = False) -> list[Step]:
    """Generate lists of steps that inject or clear server, link, disk, and clock faults, or let time pass.

    The steps from `faults` never make a disk lose data. Failing lists shrink to be as short as possible. With
    `membership`, the lists also contain `membership_changes`.
    """
    # None comes first because failing examples shrink toward the first element.
    choices = [*[None] * 4, *LISTED_FAULTS, *(CHANGES if membership else ())]
    steps = draw(st.lists(st.sampled_from(choices), min_size=most, max_size=most))
    return [step for step in steps if step is not None]


@st.composite
def clusters(
    draw: st.DrawFn,
    machine: str | MachineFactory = "",
    nodes: int | None = None,
    *,
    mutant: str = "",
    **head: Unpack[Head],
) -> TestedCluster:
    """Generate simulated clusters that take snapshots very frequently.

    Each cluster has three or five servers, unless you set `nodes`. `machine` is a custom state machine's class or name.
    `mutant` injects one of the bugs that `raftsim mutants` lists, to show whether a test would notice it.
    `head` contains any other top-level scenario keys, such as `tier`.
    """
    cluster = start_example(draw(cluster_choices(nodes)), head, machine, mutant)
    cluster._recorder.evidence.ignored_settings.update(ignored_keys(head, nodes))
    return cluster
