"""The questions that a recovery asks before it may lose data. The terminal and the web UI use the same words."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Final

from raftsim.base.phrases import listed
from raftsim.local_cluster.disks import Disks
from raftsim.ops.recovery.plan import RecoveryPlan

LOG_COLUMNS: Final = ("Name", "Last term", "Last index", "Data")


@dataclass(frozen=True, slots=True)
class LogComparison:
    """Why a recovery has to be forced. `rows` has the `LOG_COLUMNS` of each server."""

    title: str
    rows: list[list[str]]
    errors: list[str]


@dataclass(frozen=True, slots=True)
class Question:
    """A `prompt` to answer with yes or no, after a `warning` and its `consequences`."""

    warning: str
    consequences: list[str]
    prompt: str


def compare_logs(names: Iterable[str], plan: RecoveryPlan, disks: Disks) -> LogComparison:
    return LogComparison(
        f"Restarts can't restore the quorum without the data of {listed(plan.lost)}",
        [_log_row(name, plan, disks) for name in names],
        [f"{name}: {error}" for name, error in disks.errors.items()],
    )


def loss_question(plan: RecoveryPlan) -> Question:
    survivor = plan.survivor
    consequences = [
        (
            f"It keeps {survivor.name}'s log up to index {survivor.last_index}, including writes that were never "
            f"acknowledged. Any later write that only {listed(plan.lost)} stored is lost, and a lock that it "
            "acquired can get a second holder."
        )
    ]
    if plan.outdated:
        consequences.append(f"Writes to the earlier history on {listed(plan.outdated)} remain only in the backup.")
    if survivor.id not in survivor.config.voters:
        consequences.append(f"{survivor.name} isn't a voter now, but it becomes one.")
    consequences += (
        f"The member at {server.address} isn't a local server. Its log is unknown, and it won't be added back."
        for server in plan.external
    )
    return Question("A forced recovery may lose acknowledged writes", consequences, f"Recover from {survivor.name}?")


def abandon_question(plan: RecoveryPlan) -> Question:
    old, survivor = listed(plan.outdated), plan.survivor.name
    problem = f"may have other writes on {listed(plan.rivals)}" if plan.rivals else f"still has a quorum on {old}"
    alternative = (plan.rivals or plan.outdated)[0]
    return Question(
        f"The cluster from before {survivor}'s recovery {problem}",
        [
            f"Clients will no longer see the writes that only the old cluster has. Its data stays on {old}.",
            f"To keep the old cluster instead, follow the steps from 'raftsim why -keep={alternative}'.",
        ],
        f"Continue with {survivor}'s cluster, without {old}?",
    )


def wipe_question(names: Sequence[str]) -> Question:
    warning = f"The old cluster has a quorum on {listed(names)} again. Its later writes will only be in the backup"
    return Question(warning, [], f"Back up and wipe {listed(names)}?")


def _log_row(name: str, plan: RecoveryPlan, disks: Disks) -> list[str]:
    log = next((log for log in disks.logs if log.name == name), None)
    if log is None:
        return [name, "", "", "unreadable" if name in disks.errors else "none"]
    if name in plan.outdated:
        verdict = "from an earlier history"
    else:
        verdict = "most up to date" if log.end == plan.survivor.end else "behind"
    return [name, str(log.last_term), str(log.last_index), verdict]
