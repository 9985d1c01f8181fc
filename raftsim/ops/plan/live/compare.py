"""Compares what a rehearsal measured with the prediction and with the runbook's stated effects."""

from collections.abc import Iterable, Iterator

from raftsim.ops.plan.live.results import Difference, Expected, Measurement, Observation
from raftsim.ops.plan.runbook import ANY_LEADER, Expectation
from raftsim.ops.plan.verdict_text import NO_PAUSE_S, span


def unmet(expect: Expectation, seen: Observation) -> list[str]:
    """Return a clause for each part of a stated effect that doesn't hold."""
    problems = [f"{name} isn't a voter" for name in expect.get("voters", ()) if name not in seen.voters]
    problems += [f"{name} isn't a non-voter" for name in expect.get("non_voters", ()) if name not in seen.non_voters]
    problems += [f"{name} is still a member" for name in expect.get("absent", ()) if name in seen.members]
    problems += [f"{name} isn't up" for name in expect.get("up", ()) if name not in seen.up]
    caught_up = seen.up - seen.behind if seen.leader else frozenset()
    problems += [f"{name} hasn't caught up" for name in expect.get("caught_up", ()) if name not in caught_up]
    leader = expect.get("leader")
    if leader and not seen.leader:
        problems.append("there's no leader")
    elif leader and leader not in (ANY_LEADER, seen.leader):
        problems.append(f"the leader is {seen.leader}")
    return problems


def is_predicted(expected: Expected, seen: Observation) -> bool:
    """Return whether one of the predicted states has the same voters and the same voters up."""
    return any((state.voters, state.voters_up) == (seen.voters, seen.voters_up) for state in expected.states)


def differences(expected: Expected, measured: Measurement, margin_s: float) -> Iterator[Difference]:
    """Yield the differences for one step. Downtime only counts if it exceeds the prediction by more than `margin_s`."""
    step, seen = measured.step, measured.observation
    yield from measured.failures
    least_safe = expected.states[0]
    if not is_predicted(expected, seen):
        is_worse = seen.tolerance < least_safe.tolerance
        yield Difference(step, "tolerance" if is_worse else "members", _voters(least_safe), _voters(seen), is_worse)
    if not measured.is_writable:
        yield Difference(step, "writes", "writes continue", f"no write for {measured.downtime_s:.1f} s")
    elif measured.downtime_s > expected.downtime.most_s + margin_s:
        has_downtime = expected.downtime.most_s >= NO_PAUSE_S
        predicted = f"{span(expected.downtime)} of write downtime" if has_downtime else "no write downtime"
        yield Difference(step, "downtime", predicted, f"{measured.downtime_s:.1f}s of write downtime")


def _voters(state: Observation) -> str:
    down = state.voters - state.up
    return f"voters {_listed(state.voters)} ({f'{_listed(down)} down' if down else 'all up'})"


def _listed(names: Iterable[str]) -> str:
    return ", ".join(sorted(names))
