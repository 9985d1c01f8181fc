"""Generate sequences of faults from the catalog, with membership changes in between."""

from dataclasses import dataclass, replace
from random import Random

from raftsim.faults.catalog import FAULTS
from raftsim.faults.kinds.clocks import ClockFault
from tests.scenario.outside.cases import CLIENTS, FOLLOWER, IDLE, LEADER, PUTS, QUORUM, Case, variants

# The operator's requests. The last three are values of a `change` step.
OPERATIONS = ("transfer", "remove", "non-voter", "voter")
_WAITS_S = (0.0, 0.005, 0.04, 0.15, 0.3, 0.45, 1.3)  # around a round trip, a heartbeat, and an election timeout
_SLOW_RATES = (0.01, 0.4)
_STEPS = 12
# Many faults rarely cause an outage, or end the leader's term anyway. These can leave it in place, so draw them often.
_FREQUENT = ("isolate", "pause", "stall", "clog", "loss", "clock")


@dataclass(frozen=True)
class Step:
    """Act, and wait `for_s`. With `then_s`, clear the faults and wait again. Otherwise, they overlap the next step's.

    `rate` replaces a clock's. `writes` says whether the observer writes during each wait, because constant writes
    would hide the errors that only an idle leader has.
    """

    case: Case
    for_s: float
    then_s: float | None = None
    rate: float | None = None
    writes: tuple[bool, bool] = (True, True)

    def fault(self, server, names):
        fault = self.case.fault(server, names)
        return fault if self.rate is None else replace(fault, rate=self.rate)


@dataclass(frozen=True)
class Sequence:
    steps: tuple[Step, ...]
    load: str = PUTS
    servers: int = 3

    def __str__(self):
        return "\n".join([*map(repr, self.steps), f"{self.servers} servers, {self.load}"])


def generate(seed):
    rng = Random(seed)
    load = rng.choice((PUTS, CLIENTS, IDLE, IDLE, IDLE))
    steps = [Step(Case("non-voter", FOLLOWER), 0.15)] if rng.random() < 0.3 else []
    while len(steps) < _STEPS:
        steps += [_step(rng, load)] * rng.choice((1, 1, 1, 1, 2, 4))
    return Sequence(tuple(steps), load, rng.choice((3, 5)))


def _step(rng, load):
    target = rng.choice((LEADER, LEADER, FOLLOWER, QUORUM))
    rate = None
    if rng.random() < 0.2:
        case = Case(rng.choice(OPERATIONS), FOLLOWER if target == QUORUM else target)
    else:
        name = rng.choice(rng.choice((list(FAULTS), _FREQUENT)))
        case = Case(name, target, rng.choice(list(variants(FAULTS[name]))))
        if issubclass(case.kind, ClockFault):
            rate = rng.choice((None, *_SLOW_RATES))
    then_s = rng.choice(_WAITS_S) if rng.random() < 0.6 else None
    writes = (rng.random() < 0.4, rng.random() < 0.3) if load == IDLE else (True, True)
    return Step(case, rng.choice(_WAITS_S), then_s, rate, writes)
