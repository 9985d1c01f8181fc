"""Parse the steps that inject or clear faults.

`FaultSteps` has a method for each step. Those that only take servers and parameters are derived from the catalog.
"""

import re
from collections.abc import Callable
from typing import Any, Final, Literal
from urllib.parse import unquote

from raftsim.faults.catalog import DISK_FAULTS, STEP_FAULTS
from raftsim.faults.interception import Intercept
from raftsim.faults.kinds.disks import DiskFault
from raftsim.faults.kinds.links import ClogLinks, LinkFault
from raftsim.faults.kinds.processes import Crash, Outage, Pause, PowerOff, Wipe
from raftsim.faults.kinds.slow_apply import SlowApply
from raftsim.faults.parameters import REPAIR_KEY
from raftsim.faults.partition_shapes import SHAPES
from raftsim.faults.request_menu import MENU
from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.argument_types import MappingStep, Selected, SelectorStep, Servers
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.catalog_steps import selector_step
from raftsim.scenario.language.fault_parameters import parameter_schemas, read_parameters
from raftsim.scenario.language.problems import did_you_mean
from raftsim.scenario.language.read_comparisons import comparison
from raftsim.scenario.language.read_network import LINK, LINK_KEYS, changes
from raftsim.scenario.language.schema import enum_of, object_with, one_of, one_or_list
from raftsim.scenario.language.step_table import StepMethods, for_servers, step
from raftsim.scenario.language.yaml_fields import Block, Field
from raftsim.scenario.model.selectors import ALL
from raftsim.scenario.steps import fault_actions
from raftsim.scenario.steps.inject_and_repair import (
    ClearFaults,
    Heal,
    InjectCrash,
    InjectFault,
    InjectOutage,
    InjectPause,
    RepairFault,
    Resume,
)
from raftsim.server.faults.message_match import KINDS

MAX_COUNT: Final = 100_000
MAX_NTH: Final = 1000
_REQUEST_LINE: Final = re.compile(r"(GET|PUT|POST|DELETE) (/v1/[^\s?]*)")
_USUAL_REQUEST_FAULT: Final = "lose-response"
_UNLISTED: Final = ("together", "isolated")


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


_DISK_FAULTS: Final = {
    key: parameter_schemas(kind.parameters()).get(key, schemas.TRUE) for key, kind in DISK_FAULTS.items()
}
_DISK: Final = {"node": schemas.SELECTOR, **_DISK_FAULTS, REPAIR_KEY: schemas.TRUE}
# Links can only be healed all at once, and `restart` also waits for the servers.
_CLEARABLE: Final = {
    name: schemas.SELECTOR for name, kind in STEP_FAULTS.items() if not issubclass(kind, LinkFault | Outage)
}
_CLEAR_FAULTS: Final = {**_CLEARABLE, "except": schemas.enum_of((SlowApply.name,))}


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


def _intercept(block: Block, field: Field, _names: Names) -> fault_actions.InterceptStep:
    request = _REQUEST_LINE.fullmatch(field.word)
    if request is None:
        raise field.problem(
            f"expected a method and a path without a query, such as 'DELETE /v1/operator/raft/peer', got {field.show()}"
        )
    method, path = request.groups()
    fault = MENU[block.get("fault", lambda value: value.choice(MENU), _USUAL_REQUEST_FAULT)]
    if fault.writes_only and method == "GET":
        raise field.problem(f"{fault.name!r} only applies to writes, so it can't strike a GET request")
    nth = block.get("nth", lambda value: value.integer(1, MAX_NTH), 1)
    return fault_actions.InterceptStep(Intercept(method, unquote(path), fault, nth))


def _link(_block: Block, field: Field, names: Names) -> fault_actions.LinkStep:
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
    return fault_actions.LinkStep(src, dst, text=field.render(), changes=changed, cut=cut, clog_s=clog_s)


def _partition(block: Block, field: Field, names: Names) -> fault_actions.PartitionStep:
    isolates_unlisted = block.get("unlisted", lambda value: value.choice(_UNLISTED) == "isolated", default=False)
    if not field.is_sequence:
        return fault_actions.PartitionStep((), field.choice(SHAPES), field.word)
    items = list(field.items("'partition'"))
    if not items:
        raise field.problem(f"expected at least one group, such as [n1, n2] or [[n1, n2], [n3]], got {field.show()}")
    is_flat = not any(item.is_sequence or item.is_mapping for item in items)
    groups = tuple(names.selector_list(group) for group in ([field] if is_flat else items))
    return fault_actions.PartitionStep(groups, "", field.render(), isolates_unlisted)


def _disk(block: Block, field: Field, names: Names) -> InjectFault | RepairFault:
    spec = field.block("'disk'", _DISK)
    server = spec.require("node", names.selector, ALL)
    keys = [key for key in spec.entries if key != "node"]
    if len(keys) != 1:
        hint = did_you_mean("", [*DISK_FAULTS, REPAIR_KEY])
        raise field.problem(f"'disk' requires exactly one fault{hint}, got {field.show()}")
    (key,) = keys
    if _DISK[key] == schemas.TRUE:
        spec.get(key, _true, None)
    if key == REPAIR_KEY:
        return RepairFault(DiskFault, server, "disk", key, field.render(), names.bind(block))
    kind = DISK_FAULTS[key]
    return InjectFault(kind, server, names.bind(block), read_parameters(spec, kind.parameters(), ()), field.render())


def _crash(block: Block, field: Field, names: Names) -> InjectFault:
    if block.get("wipe", Field.boolean, default=False):
        return InjectFault(Wipe, names.selector(field), names.bind(block))
    return InjectCrash(Crash, names.selector(field), names.bind(block))


def _heal(block: Block, field: Field, _names: Names) -> Heal:
    field.choice(("all",))
    return Heal(_kept_clogs(block))


def _kept_clogs(block: Block) -> tuple[type[ClogLinks], ...]:
    return (ClogLinks,) if block.get("keep_clogs", Field.boolean, default=False) else ()


def _clear_faults(block: Block, field: Field, names: Names) -> ClearFaults | RepairFault:
    kept = _kept_clogs(block)
    if not field.is_mapping:
        _true(field)
        return ClearFaults(kept)
    spec = field.block("'clear_faults'", _CLEAR_FAULTS)
    if len(spec.entries) != 1:
        raise field.problem(f"expected true or exactly one fault{did_you_mean('', _CLEARABLE)}, got {field.show()}")
    (name,) = spec.entries
    if name == "except":
        spec.entries[name][1].choice((SlowApply.name,))
        return ClearFaults((*kept, SlowApply))
    servers = spec.require(name, names.selector, ALL)
    return RepairFault(STEP_FAULTS[name], servers, "clear_faults", name, field.render(), needs_fault=True)


def _true(field: Field) -> bool:
    if not field.boolean():
        raise field.problem("this key only accepts true")
    return True


class FaultSteps(StepMethods):
    """Steps that inject or clear faults."""

    # These declarations are only for type checkers. See `add_catalog_steps`.
    clock: MappingStep
    isolate: SelectorStep
    slow: MappingStep
    wipe: SelectorStep

    @step(_crash, schemas.SELECTOR)
    def crash(self, servers: Servers, *, as_: str | None = None, wipe: bool = False) -> Selected:
        """Kill servers (`kill -9` in live mode). Unsynced data may be lost. `wipe: true` also erases their disks."""

    power_off: SelectorStep = selector_step(PowerOff, InjectOutage)
    pause: SelectorStep = selector_step(Pause, InjectPause)

    @step(_hold, object_with(_HOLD))
    def hold(self, spec: dict[str, Any], *, as_: str | None = None) -> None:
        """Start holding back messages that match a filter."""

    @step(_release("deliver"), schemas.NAME)
    def deliver(self, hold: str, *, count: int | None = None, which: Literal["oldest", "newest"] = "oldest") -> None:
        """Deliver held messages."""

    @step(_release("drop"), schemas.NAME)
    def drop(self, hold: str, *, count: int | None = None, which: Literal["oldest", "newest"] = "oldest") -> None:
        """Drop held messages."""

    @step(_release("duplicate"), schemas.NAME)
    def duplicate(self, hold: str, *, count: int | None = None, which: Literal["oldest", "newest"] = "oldest") -> None:
        """Deliver copies of held messages, and keep holding the originals."""

    @step(_intercept, schemas.TEXT)
    def intercept(self, request: str, *, fault: str = _USUAL_REQUEST_FAULT, nth: int = 1) -> None:
        """Aim a fault at the next HTTP request with a method and a path, such as `DELETE /v1/operator/raft/peer`.

        `fault` is `lose-response` by default. `nth: 2` lets one such request pass first.
        """

    @step(_link, object_with(_LINK, required=("from", "to")))
    def link(self, spec: dict[str, Any]) -> None:
        """Cut or clog links, or change their properties. Only one direction is affected."""

    @step(_partition, one_of(enum_of(SHAPES), {"type": "array", "minItems": 1, "items": schemas.SELECTORS}))
    def partition(self, shape: str | list[Any], *, unlisted: Literal["together", "isolated"] = "together") -> None:
        """Cut the links between servers that don't share a group. Those that aren't listed form one more group."""

    @step(_disk, {**object_with(_DISK, required=("node",)), "maxProperties": 2})
    def disk(self, spec: dict[str, Any], *, as_: str | None = None) -> Selected:
        """Inject or clear a disk fault."""

    @step(for_servers(Resume), schemas.SELECTOR)
    def resume(self, servers: Servers) -> Selected:
        """Resume paused servers."""

    @step(_heal, enum_of(("all",)))
    def heal(self, links: str = "all", *, keep_clogs: bool = False) -> None:
        """Heal all cuts, partitions, and clogs, and reset every link to its initial properties."""

    @step(_clear_faults, one_of(schemas.TRUE, {**object_with(_CLEAR_FAULTS), "minProperties": 1, "maxProperties": 1}))
    def clear_faults(self, faults: bool | dict[str, Any] = True, *, keep_clogs: bool = False) -> None:
        """Stop background faults, clear all faults, and bring back stopped and paused servers.

        `{slow: n2}` clears only that fault on those servers, and `{except: slow}` clears everything but `slow`.
        """
