"""Reads the sections `clients`, `background` and `clock`."""

from __future__ import annotations

import re
from collections.abc import Callable
from math import inf
from typing import Any, Final

from raftsim.scenario.language import schema as are
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.read_cluster import delay
from raftsim.scenario.language.schema import Schema, an_object, one_of, some, words
from raftsim.scenario.language.step_table import comparison
from raftsim.scenario.language.yaml_fields import Block, Field
from raftsim.scenario.model.conditions import Acked, Clause, Elections, Latency, Unavailable
from raftsim.scenario.model.fault_table import SHAPES
from raftsim.scenario.model.scenario_model import Background, Chance, ClockDrift
from raftsim.scenario.model.selectors import ANY
from raftsim.scenario.model.target import MAX_CLIENTS, PREFIX, ClientGroup
from raftsim.server.faults.fault_json import Comparison
from raftsim.server.faults.link_model import Exponential
from raftsim.sim.clients import Mix

# Reads `clients` from YAML, and the conditions on their results.

MAX_GROUPS: Final = 16
MAX_KEYS: Final = 1000
MAX_RATE: Final = 10_000
RATE: Final = re.compile(r"(\d{1,5}(?:\.\d{1,3})?)/s")
MIX: Final = {"get": "gets", "put": "puts", "cas": "cas", "delete": "deletes"}
KEYS: Final = {
    "name": are.NAME,
    "count": are.AMOUNT,
    "mix": an_object(dict.fromkeys(MIX, are.AMOUNT)),
    "keys": are.AMOUNT,
    "rate": are.reference("rate"),
    "sticky": words(("leader",)),
    "zone": are.TEXT,
    "retry": words(("same_id", "none")),
}
SHARES: Final = {"p50": 0.5, "p90": 0.9, "p99": 0.99, "max": 1.0}
_LIMITS: Final = {"min": are.DURATION, "max": are.DURATION}
_WHOSE: Final = {"client": are.NAME, "since": are.NAME}
_UNAVAILABLE: Final = _WHOSE | _LIMITS
_LATENCY: Final = _WHOSE | dict.fromkeys(SHARES, one_of(are.DURATION, an_object(_LIMITS)))
CLAUSE_KEYS: Final = {  # of conditions
    "client": are.NAME,
    "acked": are.COMPARISON,
    "since": are.NAME,
    "elections": one_of(are.COMPARISON, an_object({"max": are.AMOUNT}, required=("max",))),
    "unavailable": an_object(_UNAVAILABLE, required=("client",)),
    "latency": an_object(_LATENCY, required=("client",)),
}


def clients(field: Field, names: Names) -> tuple[ClientGroup, ...]:
    groups = [_group(item, names) for item in field.items("'clients'")]
    if not 0 < len(groups) <= MAX_GROUPS:
        raise field.problem(f"expected 1 to {MAX_GROUPS} groups of clients, got {len(groups)}")
    return tuple(groups)


def _group(field: Field, names: Names) -> ClientGroup:
    block = field.block("a group of clients", KEYS)
    keys = block.get("keys", lambda value: value.integer(1, MAX_KEYS), 4)
    retry = block.get("retry", lambda value: value.choice(("same_id", "none")), "none")
    return ClientGroup(
        name=block.need("name", names.new_client, ""),
        count=block.get("count", lambda value: value.integer(1, MAX_CLIENTS), 1),
        mix=block.get("mix", lambda value: _mix(value, keys), Mix(PREFIX, keys, gets=5, puts=5, cas=0, deletes=0)),
        rate=block.get("rate", _rate, 20.0),
        sticky=block.get("sticky", lambda value: value.choice(("leader",)) == "leader", default=False),
        zone=block.get("zone", names.zone, None),
        same_id=retry == "same_id",
    )


def _mix(field: Field, keys: int) -> Mix:
    """`{put: 5, get: 5}`: the relative frequency of each operation."""
    block = field.block("'mix'", MIX)
    shares = {name: block.get(key, lambda value: value.number(0, 1000), 0.0) for key, name in MIX.items()}
    if not any(shares.values()) and not field.noted:
        raise field.problem("'mix' must have something to do in it, such as {put: 5, get: 5}")
    return Mix(PREFIX, keys, **shares)


def _rate(field: Field) -> float:
    match = RATE.fullmatch(str(field.node.value)) if field.node.id == "scalar" else None
    if match is None or not 0 < float(match[1]) <= MAX_RATE:
        raise field.problem(f"expected a rate such as 20/s, at most {MAX_RATE}/s, got {field.show()}")
    return float(match[1])


def client_clauses(block: Block, names: Names) -> list[Clause]:
    """`{client: far, acked: "> 50", since: isolate}`, `elections`, `unavailable`, `latency`."""
    clauses: list[Clause | None] = []
    since = block.get("since", names.mark, None)
    client = block.get("client", names.client, None)
    if "client" in block:
        if "acked" not in block:
            block.entries["client"][0].note("'client' needs 'acked': how many answers?")
        clauses.append(block.get("acked", lambda value: Acked(client or "", comparison(value), since), None))
    clauses.append(block.get("elections", lambda value: Elections(_at_most(value), since), None))
    clauses.append(block.get("unavailable", lambda value: _unavailable(value, names), None))
    clauses.append(block.get("latency", lambda value: _latency(value, names), None))
    return [clause for clause in clauses if clause is not None]


def _at_most(field: Field) -> Comparison:
    """`{max: 3}`, or a comparison."""
    if not field.is_mapping:
        return comparison(field)
    return Comparison("<=", field.block("'elections'", ("max",)).need("max", lambda value: value.integer(0, 10**6), 0))


def _unavailable(field: Field, names: Names) -> Clause:
    block = field.block("'unavailable'", _UNAVAILABLE)
    client = block.need("client", names.client, "")
    if "min" not in block and "max" not in block:
        field.note("'unavailable' needs 'min' or 'max', such as {client: app, max: 1s}")
    least, greatest = block.get("min", Field.duration_s, 0.0), block.get("max", Field.duration_s, inf)
    return Unavailable(client, least, greatest, block.get("since", names.mark, None))


def _latency(field: Field, names: Names) -> Clause:
    block = field.block("'latency'", _LATENCY)
    given = [key for key in SHARES if key in block]
    if len(given) != 1:
        raise field.problem(f"'latency' has one of {', '.join(SHARES)}, got {field.show()}")
    client, since = block.need("client", names.client, ""), block.get("since", names.mark, None)
    return Latency(client, given[0], SHARES[given[0]], *block.need(given[0], _limits, (0.0, 1.0)), since)


def _limits(field: Field) -> tuple[float, float]:
    """The least and the greatest duration: `40ms` is the greatest one, `{min: 40ms}` the least one."""
    if not field.is_mapping:
        return 0.0, field.duration_s()
    block = field.block("a duration", _LIMITS)
    return block.get("min", Field.duration_s, 0.0), block.get("max", Field.duration_s, inf)


# Reads `background` and `clock` from YAML: random faults and clocks that run wrong.

CLOCK_KEYS: Final = {"drift": are.AMOUNT, "max_error": are.DURATION}
DRIFT: Final = re.compile(r"([+-]?\d{1,6}(?:\.\d{1,6})?)(ppm|%|)")
PARTS: Final = {"ppm": 1e-6, "%": 1e-2, "": 1.0}
MAX_DRIFT: Final = 0.9
USUALLY: Final = Exponential(1.0)


def background(field: Field, names: Names) -> Background:
    block = field.block("'background'", BACKGROUND_KEYS)
    on_menu = tuple(kind for kind in MENU if kind in block)
    if not on_menu:
        raise field.problem(f"'background' needs a fault at least: {', '.join(MENU)}")
    picked = block.get("pick", lambda value: tuple(item.choice(on_menu) for item in value.one_or_more()), on_menu)
    menu = [block.get(kind, lambda value, kind=kind: _chance(kind, value, names), None) for kind in picked]  # type: ignore[misc]
    return Background(
        every=block.need("every", delay, USUALLY),
        menu=tuple(chance for chance in menu if chance is not None),
        all_of_them="pick" in block,
        keep_quorum=block.get("keep_quorum", Field.boolean, default=True),
        keep_copies=block.get("keep_copies", Field.boolean, default=True),
        min_up_s=block.get("min_up", Field.duration_s, 0.0),
        min_down_s=block.get("min_down", Field.duration_s, 0.0),
    )


def _chance(kind: str, field: Field, names: Names) -> Chance:
    block = field.block(f"{kind!r}", BACKGROUND_KEYS[kind]["properties"])
    block.get("unit", lambda value: value.choice(("election",)), "")  # the unit of `2x`; elections are the only one
    server, for_s, extra = block.get("node", names.selector, ANY), block.need("for", delay, USUALLY), MENU[kind]
    return Chance(kind, server, for_s, block.need(extra[0], extra[1], None) if extra else None)


def _chance_schema(kind: str) -> Schema:
    own = {extra[0]: extra[2]} if (extra := MENU[kind]) else {}
    return an_object({"node": are.SELECTOR, "for": are.DELAY, "unit": words(("election",)), **own}, ("for", *own))


def _shapes(field: Field) -> tuple[str, ...]:
    """One shape, or `{choose: [halves, ring]}`."""
    if field.is_mapping:
        field = field.block("'split'", ("choose",)).entries["choose"][1]
    return tuple(item.choice(SHAPES) for item in field.one_or_more())


_SHAPES: Final = some(words(SHAPES))
# fault -> the key of its argument with its reader and its schema, None without an argument
MENU: Final[dict[str, tuple[str, Callable[[Field], Any], Schema] | None]] = {
    "crash": None,
    "pause": None,
    "isolate": None,
    "partition": ("split", _shapes, one_of(_SHAPES, an_object({"choose": _SHAPES}))),
    "slow_disk": ("fsync", delay, are.DELAY),
    "duplicate": ("rate", Field.share, are.SHARE),
    "loss": ("rate", Field.share, are.SHARE),
    "wipe": None,
}
BACKGROUND_KEYS: Final = {
    "every": are.DELAY,
    "pick": some(words(MENU)),
    **dict.fromkeys(("keep_quorum", "keep_copies"), are.BOOLEAN),
    **dict.fromkeys(("min_up", "min_down"), are.DURATION),
    **{kind: _chance_schema(kind) for kind in MENU},
}


def clocks(field: Field, names: Names) -> tuple[ClockDrift, ...]:
    """`{n3: {drift: 100ppm, max_error: 50ms}}`."""
    drifts = []
    for server, value in field.pairs("'clock'", "{n3: {drift: 100ppm}}"):
        names.known(server, server.word)
        block = value.block("a clock", CLOCK_KEYS)
        drift = block.need("drift", _drift, 0.0)
        drifts.append(ClockDrift(server.word, drift, block.get("max_error", Field.duration_s, None)))
    return tuple(drifts)


def _drift(field: Field) -> float:
    """`100ppm`, `-1%` or a fraction: the error of a clock's rate."""
    match = DRIFT.fullmatch(field.word)
    drift = float(match[1]) * PARTS[match[2]] if match else 1.0
    if abs(drift) > MAX_DRIFT:
        raise field.problem(f"expected a drift such as 100ppm or -1%, at most {MAX_DRIFT:.0%}, got {field.show()}")
    return drift
