"""Parse the `network` section, which sets the default link model and the models for links between zones."""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import replace
from difflib import get_close_matches
from typing import Any, Final

from raftsim.base.quoting import quoted
from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.problems import did_you_mean
from raftsim.scenario.language.read_cluster import ZONE
from raftsim.scenario.language.schema import DISTRIBUTIONS, Schema, object_with
from raftsim.scenario.language.yaml_fields import MAX_NUMBER, Block, Field
from raftsim.scenario.model.scenario_model import Network
from raftsim.scenario.model.zone_names import zone_called
from raftsim.server.faults.delays import Delay, Exponential, LongTail, Normal, Uniform
from raftsim.server.faults.link_model import NetworkModel

# Similarity threshold for typos. A pair with an unknown zone is reported as a typo if it resembles a known pair that
# has no model.
_TYPO_SIMILARITY: Final = 0.75
_MAX_PAIR_CHARS: Final = 128


def network(field: Field, zones: Collection[str], product_zones: Mapping[str, str]) -> Network:
    """Parse the `network` section. `zones` lists the zones that contain servers."""
    block = field.block("'network'", NETWORK_KEYS)
    model = replace(NetworkModel(), **changes(block))
    matrix = block.get("zones", lambda value: _matrix(value, zones, product_zones, model), {})
    return Network(model, tuple(block.entries), matrix)


def changes(block: Block) -> dict[str, Any]:
    """Return the NetworkModel fields that the block sets through the keys in LINK."""
    values = {name: block.get(key, read, None) for key, (name, read, _) in LINK.items()}
    return {name: value for name, value in values.items() if value is not None}


def _matrix(
    field: Field, zones: Collection[str], product_zones: Mapping[str, str], model: NetworkModel
) -> dict[tuple[str, str], NetworkModel]:
    """Parse the link models for pairs of zones. `eu-us` applies in both directions unless `us-eu` is also specified."""
    known = [f"{src}-{dst}" for src in sorted(zones) for dst in sorted(zones)]
    if not known:
        raise field.problem(
            "no server is assigned to a zone. Set 'cluster.nodes' to a list such as [{id: n1, zone: eu}]"
        )
    if not field.is_mapping:
        raise field.problem(f"'zones' must be a mapping such as {{{known[0]}: {{delay: 45ms}}}}, got {field.show()}")
    entries = field.block("'zones'", {Field(key, field.problems).word for key, _ in field.node.value}).entries
    ends = {pair: _ends(pair, zones, product_zones) for pair in entries}
    planned = _with_future_zones(ends.values(), set(zones))
    configured = set(ends.values())
    unconfigured = [f"{a}-{b}" for a in zones for b in zones if a != b and not {(a, b), (b, a)} & configured]
    models = {}
    for pair, (key, value) in entries.items():
        src, dst = ends[pair]
        is_typo = not {src, dst} <= set(zones) and get_close_matches(f"{src}-{dst}", unconfigured, 1, _TYPO_SIMILARITY)
        if planned.issuperset((src, dst)) and not is_typo:
            models[src, dst] = replace(model, **changes(value.block(quoted(pair), LINK)))
        else:
            key.note(f"unknown zone pair {quoted(pair)}{key.hint(pair, known)}")
    return models


def _ends(pair: str, zones: Collection[str], product_zones: Mapping[str, str]) -> tuple[str, str]:
    """Split a pair at the hyphen that yields the most known zones, because zones can have hyphens too."""
    splits = [
        (zone_called(pair[:index], zones, product_zones), zone_called(pair[index + 1 :], zones, product_zones))
        for index, char in enumerate(pair[:_MAX_PAIR_CHARS])
        if char == "-"
    ]
    return max(splits, key=lambda ends: sum(zone in zones for zone in ends), default=(pair, ""))


def _with_future_zones(pairs: Iterable[tuple[str, str]], zones: set[str]) -> set[str]:
    """Return `zones` plus any zones that `pairs` connects them to, because a later step may add servers there."""
    connected = (set(pair) for pair in pairs if all(map(ZONE.fullmatch, pair)))
    return zones.union(*(pair for pair in connected if pair & zones))


def delay(field: Field) -> Delay:
    """Parse a delay, written as `5ms`, `[1ms, 5ms]`, or a distribution and its parameters."""
    if field.is_sequence:
        return Uniform(*field.durations())
    if not field.is_mapping:
        delay_s = field.duration_s()
        return Uniform(delay_s, delay_s)
    block = field.block("'delay'", DISTRIBUTIONS)
    if len(block.entries) != 1:
        raise field.problem(
            f"'delay' requires exactly one distribution{did_you_mean('', DISTRIBUTIONS)}, got {field.show()}"
        )
    ((name, (_, value)),) = block.entries.items()
    if name == "exp":
        return Exponential(value.duration_s())
    if name == "normal":
        mean_s, stddev_s = value.durations(ordered=False)
        return Normal(mean_s, stddev_s)
    return Uniform(*value.durations()) if name == "uniform" else LongTail(*value.durations())


LINK: Final[dict[str, tuple[str, Callable[[Field], Any], Schema]]] = {  # key -> (NetworkModel field, parser, schema)
    "delay": ("delay", delay, schemas.DELAY),
    "loss": ("loss", Field.share, schemas.SHARE),
    "duplicate": ("duplicate", Field.share, schemas.SHARE),
    "reorder": ("fifo", lambda field: not field.boolean(), schemas.BOOLEAN),
    "bandwidth": ("bytes_per_s", Field.bytes_per_s, schemas.reference("bandwidth")),
    "queue_bytes": ("queue_bytes", lambda field: field.integer(1, MAX_NUMBER), schemas.AMOUNT),
}
LINK_KEYS: Final = {key: schema for key, (_, _, schema) in LINK.items()}  # shared by `network` and the `link` step
NETWORK_KEYS: Final = {**LINK_KEYS, "zones": {"type": "object", "additionalProperties": object_with(LINK_KEYS)}}
