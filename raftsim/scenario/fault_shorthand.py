"""Python's shorter ways to write fault steps, such as `disk("n1", fail="sync")`. Each only builds a step's value."""

from abc import abstractmethod
from collections.abc import Collection, Mapping
from math import inf
from typing import Any, Final, Literal, TypedDict, Unpack

from raftsim.faults.catalog import ALIASES, FAULTS
from raftsim.faults.fault import ServerFault
from raftsim.faults.kinds.clocks import DriftClock
from raftsim.faults.kinds.disks import DiskFault
from raftsim.faults.kinds.links import CutLinks, DuplicateMessages, LoseMessages, Partition
from raftsim.scenario.language.argument_types import Duration, Selected, Servers
from raftsim.scenario.language.fault_parameters import FOREVER
from raftsim.scenario.language.problems import PROGRAM, BadScenario, FieldError, did_you_mean
from raftsim.scenario.language.python_values import field_of
from raftsim.scenario.language.read_clocks import read_drift
from raftsim.scenario.language.read_steps import ClusterSteps
from raftsim.scenario.language.step_table import also_named
from raftsim.scenario.language.yaml_fields import Notes

_USUAL_LINK: Final = {"delay": (0.0005, 0.002), "loss": 0.0}
_USUAL_CLOCK: Final = {"rate": 1.0}
_SHORTEST_DELAY_S: Final = 1e-9  # A step's durations must be positive.


class DiskOptions(TypedDict, total=False):
    """The keys of the `disk` step, for type checkers."""

    stall: Duration
    slow: int
    fail: str
    read_only: bool
    fill: int
    rot: int
    cut_power: int
    lie: bool
    misdirect: int
    repair: bool


class FaultShorthand(ClusterSteps):
    """Every step, with shorthand for those whose value is a mapping or a nested list."""

    @also_named("name")
    def kill(self, servers: Servers) -> Selected:
        """Kill servers, as `crash` does. Like other faults, it returns the server's name, or a tuple for a group."""
        return self.crash(servers)

    @also_named("shape")
    def partition(
        self, *groups: Servers | Collection[str], unlisted: Literal["together", "isolated"] | None = None
    ) -> None:
        """Partition the network, as in `partition(["n1", "n2"], ["n3"])`. Unlisted servers form one more group.

        Each argument is a group. A single argument is the step's value, so it can also be a list of groups or a shape
        such as `"halves"`.
        """
        if len(groups) > 1:  # In the step's value, a list of names would be one group.
            groups = tuple([group] if isinstance(group, str) else group for group in groups)
        listed: list[Any] = [group if isinstance(group, str | Mapping | set) else list(group) for group in groups]
        options = {} if unlisted is None else {"unlisted": unlisted}
        super().partition(listed[0] if len(listed) == 1 else listed, **options)

    @also_named("spec")
    def disk(self, name: str | dict[str, Any], *, as_: str | None = None, **fault: Unpack[DiskOptions]) -> Selected:
        """Inject or clear a disk fault, as in `disk("n1", fail="sync")` or `disk("n1", repair=True)`.

        The keywords are the keys of the `disk` step, whose value you can pass instead. `stall=math.inf` never ends.
        """
        return super().disk(_value_for(name, fault), as_=as_)

    @also_named("spec")
    def clock(  # type: ignore[override]
        self, name: str | dict[str, Any], *, rate: float = 1.0, jump_s: Duration = 0.0, as_: str | None = None
    ) -> Selected:
        """Move a server's clock forward by `jump_s`, then run it at `rate` times normal speed.

        You can pass the step's value instead.
        """
        keys = {"rate": rate, "jump": jump_s} if jump_s else {"rate": rate}
        is_whole_value = isinstance(name, dict) and keys == _USUAL_CLOCK
        return super().clock(_value_for(name, {} if is_whole_value else keys), as_=as_)

    @also_named("spec")
    def link(
        self,
        a: str | dict[str, Any],
        b: str = "",
        *,
        delay_s: Duration | tuple[Duration, Duration] = (0.0005, 0.002),
        loss: float = 0.0,
    ) -> None:
        """Set the delay and the loss between two hosts in both directions, or pass the step's value for one direction.

        `delay_s` is either a fixed delay or a (minimum, maximum) pair. `loss` is the share of messages that are lost.
        """
        delay = tuple(each or _SHORTEST_DELAY_S for each in (delay_s if isinstance(delay_s, tuple) else (delay_s,) * 2))
        keys = {"delay": delay, "loss": loss}
        if not isinstance(a, dict):
            ends = [self._host(a), self._host(b)]  # The step would select a random follower for each of its keys.
            super().link({"from": ends, "to": ends, **keys})
        elif b or keys != _USUAL_LINK:
            raise TypeError("pass link() either a step's value or two hosts")
        else:
            super().link(a)

    def inject(self, fault: str, name: str = "", /, **parameters: object) -> str:
        """Inject a fault by its name, as in `inject("slow", "leader", apply="5ms")`, and return the server's name.

        A fault of the whole network, such as `inject("loss", rate=0.1)`, has no server, and returns an empty string.
        `cut`, `clog`, and `link` affect one direction, from the server to the one in `to`, as in
        `inject("link", "leader", to="n2", delay="20ms")`. If you omit either end, it stands for every server.
        """
        servers = self._block(self._execute(*_step_for(fault, name, parameters), {}))
        return servers[0] if name else ""

    @abstractmethod
    def _host(self, name: str) -> str:
        """Return the name of the one server or client host that `name` stands for."""


def fault_keys(value: Mapping[str, object]) -> dict[str, object]:
    """Return the keys of a step's value that neither select servers nor restore a default, as `link(a, b)` does."""
    usual: dict[str, object] = {**_USUAL_LINK, **_USUAL_CLOCK}
    return {key: item for key, item in value.items() if key not in ("node", "from", "to") and usual.get(key) != item}


def _value_for(name: str | dict[str, Any], keys: Mapping[str, object]) -> dict[str, Any]:
    value = name if isinstance(name, dict) else {"node": name}
    return value | {key: FOREVER if item == inf else item for key, item in keys.items()}


def _step_for(fault: str, name: str, keys: dict[str, Any]) -> tuple[str, Any]:
    """Return the verb and the value of the step that injects a fault from the catalog. Raises BadScenario."""
    kind = FAULTS.get(ALIASES.get(fault, fault))
    if kind is None:
        raise BadScenario.because(f"unknown fault {fault!r}{did_you_mean(fault, FAULTS)}")
    if issubclass(kind, ServerFault):
        if not name:
            raise BadScenario.because(f"{fault!r} requires a server")
        if issubclass(kind, DiskFault):
            return "disk", _value_for(name, keys if kind.parameters() else {kind.key(): True, **keys})
        if kind is DriftClock:
            return "clock", {"node": name, "rate": 1 + _drift(_only("drift", fault, keys))}
        return kind.name, _value_for(name, keys) if keys or kind.parameters() else name
    if kind not in (Partition, LoseMessages, DuplicateMessages):
        return "link", {"from": name or "all", "to": "all", **keys, **({"cut": True} if kind is CutLinks else {})}
    if name:
        raise BadScenario.because(f"{fault!r} affects the whole network, so don't specify a server")
    if kind is Partition:
        return "partition", _only("split", fault, keys)
    return "link", {"from": "all", "to": "all", kind.name: _only("rate", fault, keys)}


def _only(key: str, fault: str, keys: dict[str, Any]) -> Any:
    if keys.keys() != {key}:
        raise BadScenario.because(f"{fault!r} takes exactly one keyword, {key!r}")
    return keys[key]


def _drift(value: object) -> float:
    try:
        return read_drift(field_of(value, Notes()))
    except FieldError as error:
        raise BadScenario(PROGRAM, [error.problem]) from None
