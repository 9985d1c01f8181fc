"""Read the optional features that an implementation declares, and draw its settings for a run."""

import json
import sys
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from inspect import getattr_static
from random import Random
from typing import Any, Final

from raftsim.grader.loading.state_facts import COMMIT, LOG, ROLE, TERM

ATTRIBUTE: Final = "raftsim_features"  # the prefix prevents a clash with an existing implementation's own attributes

MEMBERSHIP: Final = "membership"
NONVOTERS: Final = "nonvoters"
JOINT: Final = "joint"
ON_APPLY: Final = "membership_on_apply"
PERMANENT_REMOVAL: Final = "permanent_removal"
TRANSFER: Final = "transfer"
READS: Final = "reads"
CONNECTIONS: Final = "connections"
FREEZES: Final = "freezes"
THREAD_STALLS: Final = "thread_stalls"
SLOW_WRITES: Final = "slow_writes"
FAILED_WRITES: Final = "failed_writes"
PAUSED_APPLY: Final = "paused_apply"
STABLE_LEADER: Final = "stable_leader"
STACKS: Final = "stacks"
MONOTONIC: Final = "monotonic"
CRASHLESS: Final = "crashless"
SETTINGS: Final = "settings"
DEFAULTS: Final = "defaults"

MEMBERSHIP_OPTIONS: Final = (NONVOTERS, JOINT, ON_APPLY, PERMANENT_REMOVAL)
OPERATIONS: Final = frozenset({MEMBERSHIP, *MEMBERSHIP_OPTIONS, TRANSFER, READS})  # `-only` leaves these out
_FAULTS: Final = frozenset({CONNECTIONS, FREEZES, THREAD_STALLS, SLOW_WRITES, FAILED_WRITES, PAUSED_APPLY})
FEATURES: Final = OPERATIONS | _FAULTS | {STACKS, MONOTONIC, STABLE_LEADER, CRASHLESS}
NEEDED_FACTS: Final = {
    **dict.fromkeys((MEMBERSHIP, ON_APPLY), (TERM, ROLE, LOG, COMMIT)),
    **dict.fromkeys((TRANSFER, STABLE_LEADER), (TERM, ROLE)),
}
NEEDED_METHODS: Final = {
    MEMBERSHIP: "change_membership",
    TRANSFER: "transfer_leadership",
    READS: "read",
    STACKS: "stacks",
}


class BadDeclaration(ValueError):
    """Raised when the declared features are invalid."""


@dataclass(frozen=True, slots=True)
class Declaration:
    """The declared features. Each of the `settings` is a list of choices, or a range with a `min` and a `max`."""

    features: frozenset[str] = frozenset()
    settings: Mapping[str, Any] = field(default_factory=dict)
    defaults: Mapping[str, Any] = field(default_factory=dict)

    def draw_settings(self, seed: int, at_default: Collection[str] = ()) -> dict[str, Any]:
        """Return a seed's settings. Each has its own generator, so that adding one doesn't change the others."""
        drawn = {name: _draw(Random(f"{seed}/setting/{name}"), values) for name, values in self.settings.items()}
        return drawn | {name: self.defaults[name] for name in at_default}

    def describe_changes(self, settings: Mapping[str, Any]) -> str:
        """Describe the settings that differ from their defaults or have none. Return "" if there are no settings."""
        changes = []
        for name, value in settings.items():
            if name not in self.defaults:
                changes.append(f"{name}={json.dumps(value)}")
            elif value != self.defaults[name]:
                changes.append(f"{name}={json.dumps(value)} (default {json.dumps(self.defaults[name])})")
        return "all defaults" if settings and not changes else ", ".join(changes)


def declaration_of(raft: object) -> Declaration:
    """Return what a class or a running server declares. Raises BadDeclaration."""
    declared = getattr_static(raft, ATTRIBUTE, {})  # a catch-all `__getattr__` doesn't declare anything
    if not isinstance(declared, dict):
        raise BadDeclaration(f'expected features such as {{"{READS}": true}}, got {declared!r:.80}')
    switches = {name: value for name, value in declared.items() if name not in (SETTINGS, DEFAULTS)}
    for name, value in switches.items():
        if name not in FEATURES:
            expected = ", ".join(sorted({*FEATURES, SETTINGS, DEFAULTS}))
            raise BadDeclaration(f"unknown feature {name!r:.80} (expected {expected})")
        if type(value) is not bool:
            raise BadDeclaration(f"the feature {name!r} must be true or false, got {value!r:.80}")
    features = frozenset(name for name, is_on in switches.items() if is_on)
    for name in MEMBERSHIP_OPTIONS:
        if name in features and MEMBERSHIP not in features:
            raise BadDeclaration(f"the feature {name!r} requires {MEMBERSHIP!r}")
    for name, method in NEEDED_METHODS.items():
        if name in features and not callable(getattr(raft, method, None)):
            raise BadDeclaration(f"the feature {name!r} requires a {method} method")
    settings = _checked_settings(declared.get(SETTINGS, {}))
    return Declaration(features, settings, _checked_defaults(declared.get(DEFAULTS, {}), settings))


def _checked_defaults(defaults: Any, settings: Collection[str]) -> dict[str, Any]:
    if not isinstance(defaults, dict):
        raise BadDeclaration(f"{DEFAULTS!r} must map the names of settings to values, got {defaults!r:.80}")
    for name, value in defaults.items():
        if name not in settings:
            raise BadDeclaration(f"{name!r:.80} has a default, but it isn't in {SETTINGS!r}")
        if not _is_choices([value]):
            raise BadDeclaration(f"the default of {name!r:.80} must be a string, number, or boolean, got {value!r:.80}")
    return defaults


def _checked_settings(settings: Any) -> dict[str, Any]:
    if not isinstance(settings, dict) or not all(isinstance(name, str) for name in settings):
        raise BadDeclaration(f"{SETTINGS!r} must map names to choices or ranges, got {settings!r:.80}")
    for name, values in settings.items():
        if not _is_choices(values) and not _is_range(values):
            raise BadDeclaration(
                f"the setting {name!r:.80} must be a list of strings, numbers, or booleans, or a range such as "
                f'{{"min": 1, "max": 8}}, got {values!r:.80}'
            )
    return settings


def _is_choices(values: Any) -> bool:
    if not isinstance(values, list | tuple) or not values:
        return False
    return all(value is None or type(value) in (str, bool) or _is_number(value) for value in values)


def _is_range(values: Any) -> bool:
    has_bounds = isinstance(values, dict) and values.keys() == {"min", "max"}
    return has_bounds and all(map(_is_number, values.values())) and values["min"] <= values["max"]


def _is_number(value: Any) -> bool:
    return type(value) in (int, float) and abs(value) <= sys.float_info.max


def _draw(rng: Random, values: Any) -> Any:
    if not isinstance(values, dict):
        return rng.choice(values)
    low, high = values["min"], values["max"]
    if type(low) is int and type(high) is int:
        return rng.randint(low, high)
    rounded = float(f"{rng.uniform(low, high):.3g}")  # short enough to copy from a failure
    return min(max(rounded, low), high)
