"""Limits a survey that never ends to its recent rounds."""

from collections.abc import Sequence

from raftsim.products.observation import Round


def with_round(rounds: Sequence[Round], latest: Round, span_s: float) -> tuple[Round, ...]:
    """Add a round, and keep just enough earlier ones to cover `span_s`. A round replaces one from the same moment."""
    now_s = _time(latest)
    earlier = [past for past in rounds if _time(past) < now_s]
    expired = sum(now_s - _time(past) > span_s for past in earlier)
    return *earlier[max(0, expired - 1) :], latest


def _time(past: Round) -> float:
    return min((seen.at_s for seen in past.observations), default=0.0)
