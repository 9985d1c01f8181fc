"""`raftsim plan -on`: rehearses the runbook on local servers."""

from dataclasses import replace
from typing import Final

from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.cli.printing.progress import Progress
from raftsim.cli.printing.tables import escaped
from raftsim.cli.signals import unwind_on_signals
from raftsim.local_cluster.errors import ClusterError
from raftsim.ops.plan.assessment import Assessment
from raftsim.ops.plan.live import results
from raftsim.ops.plan.live.programs import Programs, find_programs
from raftsim.ops.plan.live.rehearse import rehearse
from raftsim.ops.plan.plan import Plan
from raftsim.ops.plan.safe_order import Suggestion

_WORSE_EXIT_CODE: Final = 1
_UNKNOWN_EXIT_CODE: Final = 3


def programs_for(on: str, plan: Plan) -> Programs:
    """Return the programs that -on specifies. Raises Failure if one is missing, or if they don't match the model."""
    with failing(ClusterError, "-on", code=BAD_INPUT):
        programs = find_programs(on)
    modeled, installed = plan.cluster.product, programs.product
    if modeled.key != installed.key:
        raise Failure(
            f"-on: can't rehearse on {installed.title}, because the model describes {modeled.title}."
            f" Use -on={modeled.program}, or set 'product: {installed.key}' in the model's 'cluster' section.",
            code=BAD_INPUT,
        )
    return programs


def run(programs: Programs, assessment: Assessment, suggestion: Suggestion | None) -> results.Rehearsal:
    """Rehearse the runbook that -runbook prints, which is the safe order's if there is one."""
    safe_order = suggestion.order if suggestion else None
    unwind_on_signals()
    with Progress() as progress:

        def show(activity: str) -> None:
            progress.show(escaped(f"rehearsing: {activity}"), always=True)

        rehearsal = rehearse(safe_order or assessment, programs, show)
    return replace(rehearsal, is_safe_order=safe_order is not None)


def exit_code(rehearsal: results.Rehearsal | None, predicted_code: int) -> int:
    """Return the exit code for a prediction and its rehearsal. A rehearsal never makes a plan count as safer."""
    if rehearsal is None or rehearsal.result == results.CONFIRMED:
        return predicted_code
    return _WORSE_EXIT_CODE if rehearsal.result == results.WORSE else predicted_code or _UNKNOWN_EXIT_CODE
