"""The cases: every fault in the catalog against each target, and the operations that move the leadership."""

from dataclasses import dataclass, fields, replace

from raftsim.faults.catalog import FAULTS
from raftsim.faults.fault import Needs
from raftsim.faults.kinds.links import Cut
from raftsim.faults.parameters import Duration, Integer, Number, Probability
from raftsim.faults.partition_shapes import SHAPES
from raftsim.server.faults.delays import Uniform
from tests.conformance.fault_cases import example

LEADER, FOLLOWER, QUORUM = "leader", "follower", "quorum"
# What the run itself sends. In an idle cluster, the observer doesn't write during the fault either.
PUTS, CLIENTS, IDLE = "puts", "clients", "idle"


@dataclass(frozen=True)
class Case:
    """`action` is a fault's name, or a step of `Cluster`. `variant` is a key of `variants`."""

    action: str
    target: str
    variant: str = ""
    load: str = PUTS

    def __str__(self):
        return "-".join(filter(None, (self.action, self.variant, self.target, self.load)))

    @property
    def kind(self):
        return FAULTS.get(self.action)

    @property
    def can_run_live(self):
        return self.kind is None or self.kind.needs is not Needs.SIMULATION

    @property
    def moves_leadership(self):
        return self.target in {LEADER, QUORUM} or self.action == "transfer"

    def servers(self, leader, names):
        """Return the targets. A quorum is all of the followers, so that the leader itself stays healthy."""
        followers = tuple(name for name in names if name != leader)
        return {"": (), LEADER: (leader,), FOLLOWER: followers[:1], QUORUM: followers}[self.target]

    def fault(self, server, names):
        return replace(example(self.kind, server, names), **variants(self.kind)[self.variant])


def variants(kind):
    """Return the changes to a fault's example, by name. The examples themselves are mostly too mild for an outage."""
    names = {field.name for field in fields(kind)}
    if "shape" in names:
        return {"": {}} | {shape: {"shape": shape} for shape in SHAPES if shape != "isolate_one"}
    others = {"for_s": 1.2, "rate": 10.0, "changes": {"loss": 1.0, "delay": Uniform(0.0, 0.0)}}
    severe = {name: value for name, value in others.items() if name in names}
    for name, parameter in kind.parameters().items():
        if (value := _severe_value(parameter)) is not None:
            severe[name] = value
    return {"": {}, "severe": severe} if severe else {"": {}}


def _severe_value(parameter):
    match parameter:
        case Duration():
            return 0.3 if parameter.may_be_infinite else 0.015
        case Probability():
            return 1.0
        case Number():
            return min(parameter.high, 10.0)
        case Integer():
            return min(parameter.high, 100)
    return None


def all_cases():
    operations = [Case("nothing", ""), Case("remove", LEADER), Case("transfer", FOLLOWER)]
    faults = [
        Case(name, target, variant)
        for name, kind in FAULTS.items()
        for variant in variants(kind)
        for target in (LEADER, FOLLOWER, QUORUM)
    ]
    # Other faults only matter once something is written, so an idle observer can't tell what they should do.
    certain = [
        case for case in faults if not case.variant and (case.kind.interrupts_service or issubclass(case.kind, Cut))
    ]
    return [
        *operations,
        *faults,
        *(replace(case, load=load) for load in (IDLE, CLIENTS) for case in (*operations, *certain)),
    ]
