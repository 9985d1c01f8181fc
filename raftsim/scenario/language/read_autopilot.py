"""Parse `cluster.autopilot`, the autopilot configuration of a modeled product."""

from dataclasses import fields, replace
from typing import Any, Final

from raftsim.http.go_values import parse_duration
from raftsim.products.autopilot_settings import AutopilotSettings
from raftsim.products.facts import RAFTSIM, Product
from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.yaml_fields import MAX_NUMBER, Field

_COUNT: Final = {"type": "integer", "minimum": 0}
AUTOPILOT_KEYS: Final[dict[str, schemas.Schema]] = {
    "cleanup_dead_servers": schemas.BOOLEAN,
    "min_quorum": _COUNT,
    "server_stabilization_time": schemas.TEXT,
    "last_contact_threshold": schemas.TEXT,
    "max_trailing_logs": _COUNT,
    "dead_server_last_contact_threshold": schemas.TEXT,
}


def read_autopilot(field: Field, product: Product) -> AutopilotSettings:
    """Parse the settings. A key that's omitted has the product's default."""
    if product.key == RAFTSIM:
        raise field.problem("for raftsim's own servers, 'autopilot' belongs under 'settings'")
    defaults = product.default_autopilot
    if defaults is None:
        raise field.problem(f"'autopilot' in 'cluster' doesn't apply to {product.title}")
    block = field.block("'autopilot'", AUTOPILOT_KEYS)
    values: dict[str, Any] = {}
    for setting in fields(defaults):
        key, default = setting.name.removesuffix("_s"), getattr(defaults, setting.name)
        if default is None and key in block:
            raise field.problem(f"{product.title} has no {key!r} setting")
        if isinstance(default, bool):
            values[setting.name] = block.get(key, Field.boolean, default)
        elif isinstance(default, int):
            values[setting.name] = block.get(key, lambda value: value.integer(0, MAX_NUMBER), default)
        else:
            values[setting.name] = block.get(key, _go_duration_s, default)
    return replace(defaults, **values)


def _go_duration_s(field: Field) -> float:
    """Parse a duration as the products print it. Unlike a scenario's other durations, it can be zero or many hours."""
    nanoseconds = parse_duration(field.text())
    if nanoseconds is None or nanoseconds < 0:
        raise field.problem(f"expected a duration such as 10s or 24h, got {field.show()}")
    return nanoseconds / 1e9
