"""Parse the `settings` section, whose keys are the fields of `Settings` and `NodeSettings`.

Duration keys omit the `_s` suffix, because their values include a unit.
"""

from collections.abc import Callable
from dataclasses import fields, replace
from typing import Any, Final

from raftsim.raft.settings import Settings
from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.schema import Schema
from raftsim.scenario.language.yaml_fields import MAX_NUMBER, Field
from raftsim.scenario.model.scenario_model import ScenarioCluster
from raftsim.server.node_settings import NodeSettings

SETUP_TIMEOUTS: Final = 5  # With a longer setup, the default waits would mistake a failover for an outage.
EXCLUDED_FIELDS: Final = (  # configured in the `cluster` section instead
    "election_timeout_min_s",
    "election_timeout_max_s",
    "heartbeat_interval_s",
    "permanent_non_voters",
    "first_autopilot",  # set by an operator step
    "first_scheduler",  # has no effect on a run
    "fast_first_election",  # always off, because steps may come before the first election
    "pre_vote",
    "check_quorum",
    "protect_quorum",
    "address_removal",
    "reconcile_interval_s",
)


def settings(field: Field, cluster: ScenarioCluster) -> ScenarioCluster:
    """Return the cluster with these settings applied. Raises FieldError if they're invalid or inconsistent."""
    block = field.block("'settings'", SETTINGS)
    changes: dict[type, dict[str, Any]] = {Settings: {}, NodeSettings: {}}
    for key, (settings_class, name, read) in SETTINGS.items():
        value = block.get(key, read, None)
        if value is not None:
            changes[settings_class][name] = value
    longest_setup_s = SETUP_TIMEOUTS * cluster.settings.election_timeout_min_s
    for key in ("leader_setup", "member_wait"):
        if changes[NodeSettings].get(f"{key}_s", 0.0) > longest_setup_s:
            raise field.problem(f"'{key}' can be at most {SETUP_TIMEOUTS} election timeouts ({longest_setup_s:g} s)")
    try:
        return replace(
            cluster,
            settings=replace(cluster.settings, **changes[Settings]),
            node_settings=replace(cluster.node_settings, **changes[NodeSettings]),
            settings_given=(*cluster.settings_given, *block.entries),
            adaptive_snapshots=cluster.adaptive_snapshots and "snapshot_threshold_entries" not in block,
        )
    except ValueError as error:
        raise field.problem(str(error)) from None


def _reader(name: str, default: object) -> Callable[[Field], Any]:
    if isinstance(default, bool):
        return Field.boolean
    if name.endswith("_s"):
        return Field.duration_s
    if isinstance(default, float):
        return Field.share
    return lambda field: field.integer(0 if name.startswith("trailing") else 1, MAX_NUMBER)


SETTINGS: Final = {
    setting.name.removesuffix("_s"): (settings_class, setting.name, _reader(setting.name, setting.default))
    for settings_class in (Settings, NodeSettings)
    for setting in fields(settings_class)
    if setting.name not in EXCLUDED_FIELDS
}
_SCHEMAS: Final[dict[Any, Schema]] = {
    Field.boolean: schemas.BOOLEAN,
    Field.duration_s: schemas.DURATION,
    Field.share: schemas.SHARE,
}
SETTING_KEYS: Final = {key: _SCHEMAS.get(read, schemas.AMOUNT) for key, (_, _, read) in SETTINGS.items()}
