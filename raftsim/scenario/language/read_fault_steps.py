"""Parse the steps that inject or clear faults.

These cover messages (`hold`, `deliver`, `drop`, `duplicate`), the network (`link`, `partition`), and servers (`disk`,
`clock`, `wipe`, `slow`, `pause`, `resume`). `FaultSteps` has a method for each step.
"""

from __future__ import annotations

from collections.abc import Callable
from math import inf
from typing import Any, Final

from raftsim.scenario.language import schema as are
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.problems import did_you_mean
from raftsim.scenario.language.read_comparisons import comparison
from raftsim.scenario.language.read_network import LINK, LINK_KEYS, changes
from raftsim.scenario.language.schema import Schema, an_object, one_of, some, words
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
    "kind": some(words(KINDS)),
    **dict.fromkeys(("from", "to"), are.SELECTORS),
    **dict.fromkeys(("term", "index"), are.COMPARISON),
    "limit": are.AMOUNT,
}
_LINK: Final = {"from": are.SELECTOR, "to": are.SELECTOR, "cut": are.TRUE, "clog": are.DURATION, **LINK_KEYS}
_CLOCK: Final = {"node": are.SELECTOR, "rate": are.AMOUNT, "jump": are.DURATION}
_SLOW: Final = {"node": are.SELECTOR, "apply": are.DURATION}


def _hold(block: Block, field: Field, names: Names) -> fault_actions.Hold:
    wish = field.block("'hold'", _HOLD)
    bind = block.get("as", names.new_hold, None)
    if "as" not in block:
        block.field.note("'hold' requires 'as', so that steps such as 'deliver' can refer to it")
    return fault_actions.Hold(
        kinds=wish.get("kind", lambda value: tuple(item.choice(KINDS) for item in value.one_or_more()), None),
        src=wish.get("from", names.several, None),
        dst=wish.get("to", names.several, None),
        term=wish.get("term", comparison, None),
        index=wish.get("index", comparison, None),
        limit=wish.get("limit", _count, None),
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
    wish = field.block("'link'", _LINK)
    src = wish.need("from", names.selector, ALL)
    dst = wish.need("to", names.selector, ALL)
    changed = changes(wish)
    cut = wish.get("cut", _true, default=False)
    clog_s = wish.get("clog", Field.duration_s, None)
    alternatives = [bool(changed), cut, clog_s is not None]
    if alternatives.count(True) != 1 and not field.noted:
        raise field.problem(
            f"'link' requires exactly one of 'cut', 'clog', or a set of link properties{did_you_mean('', LINK)}"
        )
    return fault_actions.Link(src, dst, text=field.render(), changes=changed, cut=cut, clog_s=clog_s)


def _partition(_block: Block, field: Field, names: Names) -> fault_actions.Partition:
    if not field.is_sequence:
        return fault_actions.Partition((), field.choice(SHAPES), field.word)
    groups = tuple(names.several(item) for item in field.items("'partition'"))
    if len(groups) < 2:
        raise field.problem(f"expected at least two groups, such as [[n1, n2], [n3]], got {field.show()}")
    return fault_actions.Partition(groups, "", field.render())


def _disk(block: Block, field: Field, names: Names) -> fault_actions.Disk:
    wish = field.block("'disk'", _DISK)
    server = wish.need("node", names.selector, ALL)
    faults = [key for key in wish.entries if key in DISK]
    if len(faults) != 1:
        raise field.problem(f"'disk' requires exactly one fault{did_you_mean('', DISK)}, got {field.show()}")
    value = wish.get(faults[0], DISK[faults[0]][0], None)
    return fault_actions.Disk(server, faults[0], value, field.render(), names.bind(block))


def _clock(_block: Block, field: Field, names: Names) -> fault_actions.Clock:
    wish = field.block("'clock'", _CLOCK)
    if "rate" not in wish and "jump" not in wish:
        raise field.problem(f"'clock' requires 'rate' or 'jump', got {field.show()}")
    server = wish.need("node", names.selector, ALL)
    rate = wish.get("rate", lambda value: value.number(0.001, MAX_RATE), None)
    return fault_actions.Clock(server, rate, wish.get("jump", Field.duration_s, 0.0), field.render())


def _slow(block: Block, field: Field, names: Names) -> fault_actions.Slow:
    wish = field.block("'slow'", _SLOW)
    return fault_actions.Slow(
        wish.need("node", names.selector, ALL), wish.need("apply", Field.duration_s, 1.0), names.bind(block)
    )


def _true(field: Field) -> bool:
    if not field.boolean():
        raise field.problem("this key only accepts true")
    return True


def _number_of(low: int, high: int) -> tuple[Callable[[Field], int], Schema]:
    return lambda field: field.integer(low, high), are.AMOUNT


def _stall(field: Field) -> float:
    return inf if field.node.value == "forever" else field.duration_s()


DISK: Final[dict[str, tuple[Callable[[Field], Any], Schema]]] = {  # fault -> (value parser, schema)
    "stall": (_stall, one_of(are.DURATION, {"const": "forever"})),
    "slow": _number_of(2, MAX_FACTOR),
    "fail": (lambda field: field.choice(MUTATING), words(MUTATING)),
    "read_only": (_true, are.TRUE),
    "fill": _number_of(0, MAX_BYTES),
    "cut_power": _number_of(0, MAX_BYTES),
    "lie": (_true, are.TRUE),
    "misdirect": _number_of(1, MAX_BYTES),
    "rot": _number_of(0, MAX_BYTES),
    "mend": (_true, are.TRUE),
}
_DISK: Final = {"node": are.SELECTOR, **{fault: schema for fault, (_, schema) in DISK.items()}}
# These faults require a simulated disk that runs the real log code on simulated files.
IN_BYTES: Final = tuple(fault for fault in DISK if fault not in ("stall", "slow", "mend"))


class FaultSteps(StepMethods):
    """Steps that inject or clear faults."""

    @step(_hold, an_object(_HOLD), "as")
    def hold(self, wish: dict[str, Any], **beside: Any) -> None:
        """Start holding back messages that match a filter."""

    @step(_release("deliver"), are.NAME, "count", "which")
    def deliver(self, hold: str, **beside: Any) -> None:
        """Deliver held messages."""

    @step(_release("drop"), are.NAME, "count", "which")
    def drop(self, hold: str, **beside: Any) -> None:
        """Drop held messages."""

    @step(_release("duplicate"), are.NAME, "count", "which")
    def duplicate(self, hold: str, **beside: Any) -> None:
        """Deliver copies of held messages, and keep holding the originals."""

    @step(_link, an_object(_LINK, required=("from", "to")))
    def link(self, wish: dict[str, Any]) -> None:
        """Cut or clog links, or change their properties. Only one direction is affected."""

    @step(_partition, one_of(words(SHAPES), {"type": "array", "minItems": 2, "items": are.SELECTORS}))
    def partition(self, shape: str | list[Any]) -> None:
        """Partition the network by cutting the links between servers that don't share a group."""

    @step(_disk, {**an_object(_DISK, required=("node",)), "maxProperties": 2}, "as")
    def disk(self, wish: dict[str, Any], **beside: Any) -> None:
        """Inject or clear a disk fault."""

    @step(_clock, an_object(_CLOCK, required=("node",)))
    def clock(self, wish: dict[str, Any]) -> None:
        """Change a server's clock. The change persists across restarts."""

    @step(for_servers(fault_actions.Wipe), are.SELECTOR, "as")
    def wipe(self, servers: Any, **beside: Any) -> None:
        """Kill servers and erase their disks."""

    @step(_slow, an_object(_SLOW, required=_SLOW), "as")
    def slow(self, wish: dict[str, Any], **beside: Any) -> None:
        """Make servers slow to apply entries."""

    @step(for_servers(fault_actions.Pause), are.SELECTOR, "as")
    def pause(self, servers: Any, **beside: Any) -> None:
        """Pause servers. Incoming messages queue up, timers fire late, and the servers don't report their status."""

    @step(for_servers(fault_actions.Resume), are.SELECTOR)
    def resume(self, servers: Any) -> None:
        """Resume paused servers."""
