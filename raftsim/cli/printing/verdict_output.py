"""Formats a running cluster's verdict for the terminal."""

from typing import Final

from raftsim.cli.printing.results import suggestion, verdict_line
from raftsim.cli.printing.tables import escaped
from raftsim.cli.printing.terminal import Style, wrapped
from raftsim.ops.why.diagnosis import Health
from raftsim.ops.why.next_step import NextStep
from raftsim.ops.why.verdict import Verdict

HEALTH_STYLES: Final = {
    Health.HEALTHY: Style.GOOD,
    Health.DEGRADED: Style.WARNING,
    Health.OUTAGE: Style.BAD,
    Health.UNKNOWN: Style.WARNING,
}


def format_headline(verdict: Verdict) -> str:
    return verdict_line(escaped(verdict.headline), HEALTH_STYLES[verdict.health])


def format_next_step(step: NextStep) -> str:
    if not step.command:
        return wrapped(escaped(step.text))
    introduction = " ".join(filter(None, (step.text, step.confirmation, step.label)))
    return suggestion(escaped(introduction), escaped(step.command))
