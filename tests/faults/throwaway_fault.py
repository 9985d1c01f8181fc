"""A fault that only `test_new_fault.py` adds to the catalog. It reuses a primitive that every world has."""

from dataclasses import dataclass, field

from raftsim.faults.fault import Effect, ServerFault
from raftsim.faults.parameters import Duration, Probability, parameter


@dataclass(frozen=True)
class Hiccup(ServerFault):
    """Delay every entry by a share of some time. Steps in the agent tier have their own `for_s`."""

    name = "hiccup"
    draws = (lambda _: (0.0246, 0.5),)

    for_s: float = field(metadata=parameter(Duration("delay")))
    share: float = field(metadata=parameter(Probability("share")))

    def inject(self, world, _earlier, /):
        return Effect(world.slow_apply(self.server, self.for_s * self.share), "no entry was applied")

    @classmethod
    def clear(cls, world, server, _remaining, /):
        world.slow_apply(server, 0.0)
