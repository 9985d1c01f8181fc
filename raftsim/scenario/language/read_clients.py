"""Parse the `clients` section and conditions on client results."""

import re
from math import inf
from typing import Final

from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.read_comparisons import comparison
from raftsim.scenario.language.schema import enum_of, object_with, one_of
from raftsim.scenario.language.yaml_fields import Block, Field
from raftsim.scenario.model.client_group import MAX_CLIENTS, PREFIX, ClientGroup
from raftsim.scenario.model.conditions import Acked, Clause, Elections, Latency, Unavailable
from raftsim.server.faults.message_match import Comparison
from raftsim.sim.workload import Mix

MAX_GROUPS: Final = 16
MAX_KEYS: Final = 1000
MAX_RATE: Final = 10_000
RATE: Final = re.compile(r"(\d{1,5}(?:\.\d{1,3})?)/s")
MIX: Final = {"get": "gets", "put": "puts", "cas": "cas", "delete": "deletes"}
KEYS: Final = {
    "name": schemas.NAME,
    "count": schemas.AMOUNT,
    "mix": object_with(dict.fromkeys(MIX, schemas.AMOUNT)),
    "keys": schemas.AMOUNT,
    "rate": schemas.reference("rate"),
    "sticky": enum_of(("leader",)),
    "zone": schemas.TEXT,
    "retry": enum_of(("same_id", "none")),
}
PERCENTILES: Final = {"p50": 0.5, "p90": 0.9, "p99": 0.99, "max": 1.0}
_LIMITS: Final = {"min": schemas.DURATION, "max": schemas.DURATION}
_SCOPE: Final = {"client": schemas.NAME, "since": schemas.NAME}
_UNAVAILABLE: Final = _SCOPE | _LIMITS
_LATENCY: Final = _SCOPE | dict.fromkeys(PERCENTILES, one_of(schemas.DURATION, object_with(_LIMITS)))
CLAUSE_KEYS: Final = {  # keys allowed in conditions
    "client": schemas.NAME,
    "acked": schemas.COMPARISON,
    "since": schemas.NAME,
    "elections": one_of(schemas.COMPARISON, object_with({"max": schemas.AMOUNT}, required=("max",))),
    "unavailable": object_with(_UNAVAILABLE, required=("client",)),
    "latency": object_with(_LATENCY, required=("client",)),
}


def clients(field: Field, names: Names) -> tuple[ClientGroup, ...]:
    groups = [_group(item, names) for item in field.items("'clients'")]
    if not 0 < len(groups) <= MAX_GROUPS:
        raise field.problem(f"expected 1 to {MAX_GROUPS} client groups, got {len(groups)}")
    return tuple(groups)


def _group(field: Field, names: Names) -> ClientGroup:
    block = field.block("a client group", KEYS)
    keys = block.get("keys", lambda value: value.integer(1, MAX_KEYS), 4)
    retry = block.get("retry", lambda value: value.choice(("same_id", "none")), "none")
    return ClientGroup(
        name=block.require("name", names.new_client, ""),
        count=block.get("count", lambda value: value.integer(1, MAX_CLIENTS), 1),
        mix=block.get("mix", lambda value: _mix(value, keys), Mix(PREFIX, keys, gets=5, puts=5, cas=0, deletes=0)),
        rate=block.get("rate", _rate, 20.0),
        sticky=block.get("sticky", lambda value: value.choice(("leader",)) == "leader", default=False),
        zone=block.get("zone", names.zone, None),
        same_id=retry == "same_id",
    )


def _mix(field: Field, keys: int) -> Mix:
    """Parse the relative frequency of each operation, such as `{put: 5, get: 5}`."""
    block = field.block("'mix'", MIX)
    weights = {name: block.get(key, lambda value: value.number(0, 1000), 0.0) for key, name in MIX.items()}
    if not any(weights.values()) and not field.problems:
        raise field.problem("'mix' requires at least one operation, as in {put: 5, get: 5}")
    return Mix(PREFIX, keys, **weights)


def _rate(field: Field) -> float:
    match = RATE.fullmatch(str(field.node.value)) if field.node.id == "scalar" else None
    if match is None or not 0 < float(match[1]) <= MAX_RATE:
        raise field.problem(f"expected a rate such as 20/s (maximum {MAX_RATE}/s), got {field.show()}")
    return float(match[1])


def client_clauses(block: Block, names: Names) -> list[Clause]:
    """Parse the `acked`, `elections`, `unavailable`, and `latency` clauses of a condition.

    An example is `{client: far, acked: "> 50", since: isolate}`.
    """
    clauses: list[Clause | None] = []
    since = block.get("since", names.mark, None)
    client = block.get("client", names.client, None)
    if "client" in block:
        if "acked" not in block:
            block.entries["client"][0].note(
                "'client' requires 'acked' to specify the number of acknowledged operations"
            )
        clauses.append(block.get("acked", lambda value: Acked(client or "", comparison(value), since), None))
    clauses.append(block.get("elections", lambda value: Elections(_at_most(value), since), None))
    clauses.append(block.get("unavailable", lambda value: _unavailable(value, names), None))
    clauses.append(block.get("latency", lambda value: _latency(value, names), None))
    return [clause for clause in clauses if clause is not None]


def _at_most(field: Field) -> Comparison:
    """Parse either an upper limit such as `{max: 3}` or a comparison."""
    if not field.is_mapping:
        return comparison(field)
    return Comparison(
        "<=", field.block("'elections'", ("max",)).require("max", lambda value: value.integer(0, 10**6), 0)
    )


def _unavailable(field: Field, names: Names) -> Clause:
    block = field.block("'unavailable'", _UNAVAILABLE)
    client = block.require("client", names.client, "")
    if "min" not in block and "max" not in block:
        field.note("'unavailable' requires 'min' or 'max', as in {client: app, max: 1s}")
    min_s = block.get("min", Field.duration_s, 0.0)
    max_s = block.get("max", Field.duration_s, inf)
    return Unavailable(client, min_s, max_s, block.get("since", names.mark, None))


def _latency(field: Field, names: Names) -> Clause:
    block = field.block("'latency'", _LATENCY)
    percentiles = [key for key in PERCENTILES if key in block]
    if len(percentiles) != 1:
        raise field.problem(
            f"'latency' requires exactly one percentile (choose from: {', '.join(PERCENTILES)}), got {field.show()}"
        )
    client = block.require("client", names.client, "")
    since = block.get("since", names.mark, None)
    (name,) = percentiles
    min_s, max_s = block.require(name, _limits, (0.0, 1.0))
    return Latency(client=client, name=name, quantile=PERCENTILES[name], min_s=min_s, max_s=max_s, since=since)


def _limits(field: Field) -> tuple[float, float]:
    """Parse a minimum and maximum duration. A bare `40ms` sets the maximum, and `{min: 40ms}` sets the minimum."""
    if not field.is_mapping:
        return 0.0, field.duration_s()
    block = field.block("a duration", _LIMITS)
    return block.get("min", Field.duration_s, 0.0), block.get("max", Field.duration_s, inf)
