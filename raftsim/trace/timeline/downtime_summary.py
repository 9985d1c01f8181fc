"""Describe a run's downtime in one sentence."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from raftsim.base.phrases import plain_duration
from raftsim.trace.timeline.leader_gaps import leader_gaps
from raftsim.trace.timeline.model import Timeline
from raftsim.trace.timeline.write_stalls import WriteStall

MIN_STALL_S: Final = 0.01  # shortest wait to report, since anything shorter is normal write latency


def downtime_summary(
    timeline: Timeline | None,
    stall: WriteStall | None,
    duration_text: Callable[[float], str] = plain_duration,
    *,
    is_live: bool = False,
    is_bound: bool = False,
) -> str:
    """Summarize how long the cluster had no leader and how long writes were stalled.

    Set `is_bound` if the timeline's gaps between leaders may be longer than the real ones.
    """
    gap_text = (lambda seconds: f"at most {duration_text(seconds)}") if is_bound else duration_text
    parts = [] if timeline is None else [_leadership(timeline, gap_text, is_live=is_live)]
    if stall and stall.lasted_s >= MIN_STALL_S:
        suffix = "" if stall.served_again else ", until the end of the run"
        parts.append(f"writes stalled for {duration_text(stall.lasted_s)}{suffix}")
    text = "; ".join(parts)
    return f"{text[0].upper()}{text[1:]}." if text else ""


def _leadership(timeline: Timeline, duration_text: Callable[[float], str], *, is_live: bool) -> str:
    if not timeline.elections:  # live servers are only polled, and may not respond
        return "no leader was observed" if is_live else "no leader was ever elected"
    if gaps := [gap.to_s - gap.from_s for gap in leader_gaps(timeline)]:
        return f"no leader for {duration_text(sum(gaps))}{' in total' if len(gaps) > 1 else ''}"
    return "there was always a leader after the first election"
