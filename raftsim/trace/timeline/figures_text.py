"""Describe a run's figures in words."""

from collections.abc import Callable
from typing import Final

from raftsim.base.phrases import plain_duration
from raftsim.trace.timeline.figures import Figures, Outage

_MIN_STALL_S: Final = 0.01  # shortest wait to call a stall, since anything shorter is normal write latency
_MIN_ERROR_S: Final = 0.0005  # smallest error to report for one outage

DurationText = Callable[[float], str]


def summary(figures: Figures, duration_text: DurationText = plain_duration) -> str:
    """Say in one sentence how long the cluster had no leader, and how long writes stalled."""
    text = _leadership(figures, duration_text)
    stall = figures.write_stall
    # Without an outage, a wait within the precision is just the latency of a slow network.
    shortest_s = _MIN_STALL_S if figures.outages else figures.precision_s or 0.0
    if stall and stall.length_s > shortest_s:
        suffix = "" if stall.ended else ", until the end of the run"
        text += f"; writes stalled for {duration_text(stall.length_s)}{suffix}"
    elif stall:  # A sweep offers to replay even this.
        longest = duration_text(stall.length_s)
        is_shorter = stall.length_s < (figures.no_leader_s or 0.0)
        text += f"; no write waited that long (at most {longest})" if is_shorter else f"; writes took up to {longest}"
    return f"{text}."


def precision_text(figures: Figures, duration_text: DurationText = plain_duration) -> str:
    """Say what the figures could have missed, or return "" if there are none."""
    if figures.precision_s is None:
        return ""
    return f"An outage under {duration_text(figures.precision_s)} can go unnoticed."


def outage_text(outage: Outage, duration_text: DurationText = plain_duration) -> str:
    """Describe an outage, except for its start, as in `16 ms after crash n1, until n2 could commit`."""
    error = f" (+/- {duration_text(outage.precision_s)})" if outage.precision_s >= _MIN_ERROR_S else ""
    cause = f" after {outage.fault}" if outage.fault else ""
    end = f"until {outage.next_leader} could commit" if outage.ended else "until the end of the run"
    return f"{duration_text(outage.length_s)}{error}{cause}, {end}"


def _leadership(figures: Figures, duration_text: DurationText) -> str:
    if figures.elections is None:
        return "No leader was observed"
    if figures.outages is None or figures.no_leader_s is None:
        return "No leader ever committed an entry" if figures.elections else "No leader was ever elected"
    if not figures.outages:
        fault = figures.last_fault
        if fault and (figures.end_s or 0.0) - fault.at_s <= (figures.precision_s or 0.0):
            return f"No outage was observed, but the run ended too soon after {fault} to rule one out"
        return "There was always a leader after the first election"
    return f"No leader for {duration_text(figures.no_leader_s)}{' in total' if len(figures.outages) > 1 else ''}"
