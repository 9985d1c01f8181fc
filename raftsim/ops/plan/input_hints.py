"""Points out what a plan accepts, but may have read differently than its author meant."""

from collections.abc import Iterator, Sequence
from typing import Final

from raftsim.base.phrases import listed
from raftsim.base.quoting import quoted
from raftsim.ops.plan.plan import Plan, as_list, operator_verb
from raftsim.scenario.language.read_scenario import KEYS
from raftsim.scenario.language.yaml_output import Document
from raftsim.scenario.model.zone_names import zone_called

_MAX_NAMES: Final = 9


def ignored_keys(document: Document) -> Iterator[str]:
    """Yield a hint if a model has top-level keys that mean nothing. They're only errors without -do."""
    unknown = [key for key in document if key not in KEYS]
    if unknown:
        default = "" if "cluster" in document else " Without a 'cluster' key, the model is a default raftsim cluster."
        yield f"ignoring the model's unknown key{'s' if unknown[1:] else ''} {_names(unknown)}.{default}"


def new_zones(plan: Plan) -> Iterator[str]:
    """Yield a hint for each zone that only the steps have. A misspelled zone would make the plan look safer."""
    cluster = plan.cluster
    model_zones = list(dict.fromkeys(cluster.zone_of.values()))
    zones = list(model_zones)
    joins = [step["join"] for step in plan.steps if operator_verb(step) == "add"] if model_zones else []
    for name in (name for join in joins for name in as_list(join.get("zones", []))):
        if name and not name.startswith("$") and zone_called(name, zones, cluster.product_zones) not in zones:
            zones.append(name)
            yield f"treating {quoted(name)} as a new zone. The model has {_names(model_zones)}."


def _names(names: Sequence[str]) -> str:
    more = [f"{len(names) - _MAX_NAMES} more"] if len(names) > _MAX_NAMES else []
    return listed([*map(quoted, names[:_MAX_NAMES]), *more])
