"""Parse the steps that inject or clear faults.

These cover messages (`hold`, `deliver`, `drop`, `duplicate`), the network (`link`, `partition`), and servers (`disk`,
`clock`, `wipe`, `slow`, `pause`, `resume`). `FaultSteps` has a method for each step.
"""

from __future__ import annotations

from collections.abc import Callable
from math import inf
from typing import Any, Final

from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.problems import did_you_mean
from raftsim.scenario.language.read_comparisons import comparison
from raftsim.scenario.language.read_network import LINK, LINK_KEYS, changes
from raftsim.scenario.language.schema import Schema, enum_of, object_with, one_of, one_or_list
from raftsim.scenario.language.step_table import StepMethods, for_servers, step
from raftsim.scenario.language.yaml_fields import Block, Field
from raftsim.scenario.model.partition_shapes import SHAPES
from raftsim.scenario.model.selectors import ALL
from raftsim.scenario.steps import fault_actions
from raftsim.server.faults.file_faults import MUTATING
from raftsim.server.faults.message_match import KINDS

MAX_COUNT: Final = 100_000
MAX_BYTES: Final = 1 << 30
MAX_FACTOR: Final = 1_000_000
MAX_RATE: Final = 1000.0


_HOLD: Final = {
    "kind": one_or_list(enum_of(KINDS)),
    **dict.fromkeys(("from", "to"), schemas.SELECTORS),
    **dict.fromkeys(("term", "index"), schemas.COMPARISON),
    "limit": schemas.AMOUNT,
}
_LINK: Final = {
    "from": schemas.SELECTOR,
    "to": schemas.SELECTOR,
    "cut": schemas.TRUE,
    "clog": schemas.DURATION,
    **LINK_KEYS,
}
_CLOCK: Final = {"node": schemas.SELECTOR, "rate": schemas.AMOUNT, "jump": schemas.DURATION}
_SLOW: Final = {"node": schemas.SELECTOR, "apply": schemas.DURATION}


def _hold(block: Block, field: Field, names: Names) -> fault_actions.Hold:
    spec = field.block("'hold'", _HOLD)
    bind = block.get("as", names.new_hold, None)
    if "as" not in block:
        block.field.note("'hold' requires 'as', so that steps such as 'deliver' can refer to it")
    return fault_actions.Hold(
        kinds=spec.get("kind", lambda value: tuple(item.choice(KINDS) for item in value.one_or_more()), None),
        src=spec.get("from", names.selector_list, None),
        dst=spec.get("to", names.selector_list, None),
        term=spec.get("term", comparison, None),
        index=spec.get("index", comparison, None),
        limit=spec.get("limit", _count, None),
        bind=bind or "",
    )


def _count(field: Field) -> int:
    return field.integer(1, MAX_COUNT)


def _release(verb: str) -> Callable[[Block, Field, Names], fault_actions.Release]:
    def read(block: Block, field: Field, names: Names) -> fault_actions.Release:
        count = block.get("count", _count, None)
        newest = block.get("which", lambda value: value.choice(("oldest", "newest")) == "newest", default=False)
        if "which" in block and "count" not in block:
            block.entries["which"][0].note(
                "'which' requires 'count', because the step otherwise applies to all held messages"
            )
        return fault_actions.Release(verb, names.hold(field), count, newest)

    return read


def _link(_block: Block, field: Field, names: Names) -> fault_actions.Link:
    spec = field.block("'link'", _LINK)
    src = spec.require("from", names.selector, ALL)
    dst = spec.require("to", names.selector, ALL)
    changed = changes(spec)
    cut = spec.get("cut", _true, default=False)
    clog_s = spec.get("clog", Field.duration_s, None)
    alternatives = [bool(changed), cut, clog_s is not None]
    if alternatives.count(True) != 1 and not field.problems:
        raise field.problem(
            f"'link' requires exactly one of 'cut', 'clog', or a set of link properties{did_you_mean('', LINK)}"
        )
    return fault_actions.Link(src, dst, text=field.render(), changes=changed, cut=cut, clog_s=clog_s)


def _partition(_block: Block, field: Field, names: Names) -> fault_actions.Partition:
    if not field.is_sequence:
        return fault_actions.Partition((), field.choice(SHAPES), field.word)
    groups = tuple(names.selector_list(item) for item in field.items("'partition'"))
    if len(groups) < 2:
        raise field.problem(f"expected at least two groups, such as [[n1, n2], [n3]], got {field.show()}")
    return fault_actions.Partition(groups, "", field.render())


def _disk(block: Block, field: Field, names: Names) -> fault_actions.Disk:
    spec = field.block("'disk'", _DISK)
    server = spec.require("node", names.selector, ALL)
    faults = [key for key in spec.entries if key in DISK]
    if len(faults) != 1:
        raise field.problem(f"'disk' requires exactly one fault{did_you_mean('', DISK)}, got {field.show()}")
    value = spec.get(faults[0], DISK[faults[0]][0], None)
    return fault_actions.Disk(server, faults[0], value, field.render(), names.bind(block))


def _clock(_block: Block, field: Field, names: Names) -> fault_actions.Clock:
    spec = field.block("'clock'", _CLOCK)
    if "rate" not in spec and "jump" not in spec:
        raise field.problem(f"'clock' requires 'rate' or 'jump', got {field.show()}")
    server = spec.require("node", names.selector, ALL)
    rate = spec.get("rate", lambda value: value.number(0.001, MAX_RATE), None)
    return fault_actions.Clock(server, rate, spec.get("jump", Field.duration_s, 0.0), field.render())


def _slow(block: Block, field: Field, names: Names) -> fault_actions.Slow:
    spec = field.block("'slow'", _SLOW)
    return fault_actions.Slow(
        spec.require("node", names.selector, ALL), spec.require("apply", Field.duration_s, 1.0), names.bind(block)
    )


def _true(field: Field) -> bool:
    if not field.boolean():
        raise field.problem("this key only accepts true")
    return True


def _integer_between(low: int, high: int) -> tuple[Callable[[Field], int], Schema]:
    return lambda field: field.integer(low, high), schemas.AMOUNT


def _stall(field: Field) -> float:
    return inf if field.node.value == "forever" else field.duration_s()


DISK: Final[dict[str, tuple[Callable[[Field], Any], Schema]]] = {  # fault -> (value parser, schema)
    "stall": (_stall, one_of(schemas.DURATION, {"const": "forever"})),
    "slow": _integer_between(2, MAX_FACTOR),
    "fail": (lambda field: field.choice(MUTATING), enum_of(MUTATING)),
    "read_only": (_true, schemas.TRUE),
    "fill": _integer_between(0, MAX_BYTES),
    "cut_power": _integer_between(0, MAX_BYTES),
    "lie": (_true, schemas.TRUE),
    "misdirect": _integer_between(1, MAX_BYTES),
    "rot": _integer_between(0, MAX_BYTES),
    "mend": (_true, schemas.TRUE),
}
_DISK: Final = {"node": schemas.SELECTOR, **{fault: schema for fault, (_, schema) in DISK.items()}}
# These faults require a simulated disk that runs the real log code on simulated files.
IN_BYTES: Final = tuple(fault for fault in DISK if fault not in ("stall", "slow", "mend"))


class FaultSteps(StepMethods):
    """Steps that inject or clear faults."""

    @step(_hold, object_with(_HOLD), "as")
    def hold(self, spec: dict[str, Any], **options: Any) -> None:
        """Start holding back messages that match a filter."""

    @step(_release("deliver"), schemas.NAME, "count", "which")
    def deliver(self, hold: str, **options: Any) -> None:
        """Deliver held messages."""

    @step(_release("drop"), schemas.NAME, "count", "which")
    def drop(self, hold: str, **options: Any) -> None:
        """Drop held messages."""

    @step(_release("duplicate"), schemas.NAME, "count", "which")
    def duplicate(self, hold: str, **options: Any) -> None:
        """Deliver copies of held messages, and keep holding the originals."""

    @step(_link, object_with(_LINK, required=("from", "to")))
    def link(self, spec: dict[str, Any]) -> None:
        """Cut or clog links, or change their properties. Only one direction is affected."""

    @step(_partition, one_of(enum_of(SHAPES), {"type": "array", "minItems": 2, "items": schemas.SELECTORS}))
    def partition(self, shape: str | list[Any]) -> None:
        """Partition the network by cutting the links between servers that don't share a group."""

    @step(_disk, {**object_with(_DISK, required=("node",)), "maxProperties": 2}, "as")
    def disk(self, spec: dict[str, Any], **options: Any) -> None:
        """Inject or clear a disk fault."""

    @step(_clock, object_with(_CLOCK, required=("node",)))
    def clock(self, spec: dict[str, Any]) -> None:
        """Change a server's clock. The change persists across restarts."""

    @step(for_servers(fault_actions.Wipe), schemas.SELECTOR, "as")
    def wipe(self, servers: Any, **options: Any) -> None:
        """Kill servers and erase their disks."""

    @step(_slow, object_with(_SLOW, required=_SLOW), "as")
    def slow(self, spec: dict[str, Any], **options: Any) -> None:
        """Make servers slow to apply entries."""

    @step(for_servers(fault_actions.Pause), schemas.SELECTOR, "as")
    def pause(self, servers: Any, **options: Any) -> None:
        """Pause servers. Incoming messages queue up, timers fire late, and the servers don't report their status."""

    @step(for_servers(fault_actions.Resume), schemas.SELECTOR)
    def resume(self, servers: Any) -> None:
        """Resume paused servers."""
