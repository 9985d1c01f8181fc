"""Runs `cluster recover` for the web UI.

A request can't wait for an answer, so a recovery stops at the first question that the user hasn't confirmed. The page
asks it, and starts the recovery again with the question's key. If the logs have changed by then, so has the key.
"""

from collections.abc import Collection, Sequence
from dataclasses import asdict
from typing import Any

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.disks import Disks
from raftsim.local_cluster.recovery_journal import Journal
from raftsim.ops.recovery.attempt import Recovery
from raftsim.ops.recovery.plan import RecoveryPlan
from raftsim.ops.recovery.questions import (
    LOG_COLUMNS,
    Question,
    abandon_question,
    compare_logs,
    loss_question,
    wipe_question,
)
from raftsim.ops.recovery.steps import Step
from raftsim.web.next_step import question_key


def recover(cluster: LocalCluster, confirmed: Collection[str]) -> dict[str, Any]:
    """Return the result or the next question, given the keys of the confirmed ones. Raises ClusterError."""
    try:
        result = Recovery(cluster, _PageOperator(cluster, confirmed)).run()
    except _Unconfirmed as stop:
        return {"question": stop.args[0]}
    method = "a forced recovery" if result.was_forced else "a recovery that discarded no data"
    summary = f"{result.quorum.leader} is the leader after {method}"
    return {"told": ". ".join([summary, *result.start_errors.values()])}


class _Unconfirmed(Exception):
    """Its argument is the question, as JSON data."""


class _PageOperator:
    """Implements `ops.recovery.attempt.Operator`. The page shows the steps through the cluster's events."""

    def __init__(self, cluster: LocalCluster, confirmed: Collection[str]) -> None:
        self._cluster = cluster
        self._confirmed = confirmed

    def show_step(self, step: Step) -> None:
        pass

    def show_unfinished(self, journal: Journal) -> None:
        pass

    def confirm_loss(self, plan: RecoveryPlan, disks: Disks) -> None:
        logs = compare_logs(self._cluster.nodes, plan, disks)
        self._confirm(loss_question(plan), logs={**asdict(logs), "columns": LOG_COLUMNS})

    def confirm_abandon(self, plan: RecoveryPlan) -> None:
        self._confirm(abandon_question(plan))

    def confirm_wipe(self, names: Sequence[str]) -> None:
        self._confirm(wipe_question(names))

    def _confirm(self, question: Question, **evidence: Any) -> None:
        shown = {**asdict(question), **evidence}
        key = question_key(shown)
        if key not in self._confirmed:
            raise _Unconfirmed({**shown, "key": key})
