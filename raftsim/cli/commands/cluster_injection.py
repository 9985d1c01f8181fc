"""Runs the `raftsim cluster` commands whose faults have parameters, through the same code as a live scenario."""

import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from raftsim.base.errors import Failure
from raftsim.cli.printing.cluster_output import cluster_command
from raftsim.cli.printing.tables import escaped, show_hint
from raftsim.faults.fault import AnyFault, Needs
from raftsim.local_cluster import action_log
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.injected_fault import InjectedFault
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.language.write_faults import fault_steps
from raftsim.scenario.language.yaml_output import Step
from raftsim.scenario.live.attached_faults import AttachedFaults


@contextmanager
def attached_faults(cluster: LocalCluster) -> Iterator[AttachedFaults]:
    """Yield the cluster's faults, which no other command changes meanwhile."""
    with cluster.locked():
        faults = AttachedFaults(cluster, scenario_from_head({"name": "cluster"}, "cluster"))
        faults.fault_state.counts_effects = False
        yield faults


def inject(faults: AttachedFaults, fault: AnyFault, steps: Iterable[Step] = ()) -> None:
    """Inject a fault, and log the steps that reproduce it. Raises Failure and ClusterError."""
    if fault.needs > Needs.ANY_SERVER:
        require_raftsim_servers(faults.cluster, fault.family.name)
    if problem := fault.unmet_precondition(faults):
        raise Failure(problem)
    try:
        faults.table.inject(fault)
    except ValueError as error:
        raise Failure(str(error)) from None
    log_steps(faults.cluster, fault.location, steps or fault_steps(fault, faults.names))


def require_raftsim_servers(cluster: LocalCluster, fault: str) -> None:
    if program := cluster.plan.spec.program:
        raise Failure(f"{fault} faults need raftsim's own servers, but this cluster runs {program}")


def log_steps(cluster: LocalCluster, server: str, steps: Iterable[Step]) -> None:
    for step in steps:
        action_log.note(cluster.directory, action_log.Action(time.time(), action_log.STEP, server, step))


def show_injected(cluster: LocalCluster, faults: list[InjectedFault]) -> None:
    for fault in faults:
        print(f"Injected {escaped(fault.describe())}")
    flags = [] if all(fault.is_on_links for fault in faults) else ["-all"]
    show_hint(f"to clear the faults, run:\n    {cluster_command(cluster.directory, 'heal', *flags)}")
