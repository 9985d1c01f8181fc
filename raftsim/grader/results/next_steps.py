"""Recognize an implementation that fails because a part of it isn't written yet, and say what to do next."""

from enum import Enum, auto
from typing import Final, NamedTuple

from raftsim.check.elections import ElectionSafety
from raftsim.check.violation import Violation
from raftsim.grader.invariants.rules import SERVICE
from raftsim.grader.simulating.run import ELECTIONS, Options, Run


class Missing(Enum):
    """The first thing that no server did during a failing run."""

    TIMER = auto()
    MESSAGES = auto()
    COMMANDS = auto()
    SAVES = auto()


class NextStep(NamedTuple):
    """What to write next, and an optional line of code to start with."""

    text: str
    example: str = ""


LAB: Final = "lab"
_SET_TIMER: Final = {
    ".py": NextStep("set an election timer in __init__", "node.set_timer(node.random.uniform(0.15, 0.3))"),
    ".js": NextStep("set an election timer in the constructor", "node.setTimer(0.15 + 0.15 * node.random());"),
    ".go": NextStep("set an election timer in NewRaft", "node.SetTimer(0.15 + 0.15*node.Random.Float64())"),
    LAB: NextStep("in Make, start a goroutine that waits for a random election timeout and then starts an election"),
}
_SET_TIMER_IN_PROGRAM: Final = NextStep(
    'set an election timer in the response to "start", with a random duration', '{"do":[["set_timer",0.2]]}'
)
_START_ELECTION: Final = NextStep(
    "when the election timer expires, increment the term, become a candidate, and send RequestVote to every peer "
    "(section 5.2 of the Raft paper)"
)


def missing_part(run: Run, options: Options, violation: Violation) -> Missing | None:
    """Return what the implementation appears to lack, given a run that ended with `violation`."""
    hosts = run.world.hosts.values()
    if violation.invariant == SERVICE and not run.is_livelocked:
        if not any(host.first_timer_s for host in hosts):
            return Missing.TIMER
        if len(hosts) > 1 and not run.cluster.payloads:
            return Missing.MESSAGES
        has_elected = ElectionSafety.name in run.checkers.first_checked
        if options.only != ELECTIONS and has_elected and not run.cluster.applied:
            return Missing.COMMANDS
    saves_state = run.cluster.user.saves_state or any(host.saved is not None for host in hosts)
    if options.crashes and not run.cluster.tracebacks and not saves_state:
        return Missing.SAVES
    return None


def next_step(missing: Missing | None, language: str) -> NextStep | None:
    """Return the next step for an implementation that can't hold an election yet, or None for any other.

    `language` is LAB or a template's file extension. Any other value gets advice about the JSON protocol.
    """
    if missing is Missing.TIMER:
        return _SET_TIMER.get(language, _SET_TIMER_IN_PROGRAM)
    return _START_ELECTION if missing is Missing.MESSAGES else None
