"""Expand operator shorthand in inline steps, such as `upgrade n2`, into scenario steps."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from itertools import takewhile
from typing import Final

from raftsim.scenario.language.schema import BOOLEAN, NAME, SELECTOR, TEXT, Schema, object_with, one_or_list
from raftsim.scenario.language.synonyms import intended_verb

RESTARTS: Final = ("restart", "reboot", "upgrade")  # restart servers one at a time, stopping any that are up
STEPS: Final[Mapping[str, tuple[str, ...]]] = {  # shorthand -> expansion; uppercase words are placeholders
    **{f"{word} SERVER": ("stop SERVER", "start SERVER") for word in RESTARTS},
    "replace OLD with NEW": ("add NEW", "promote NEW", "leave OLD"),
    "replace OLD with NEW zone ZONE": ("add NEW zone ZONE", "promote NEW", "leave OLD"),
    "wait TIME": ("run TIME",),
}
UNSUPPORTED: Final = {
    "drain": "'drain' moves work off client nodes and doesn't affect the servers, so you can omit it",
}
WORDS: Final = frozenset({*(form.split()[0] for form in STEPS), *UNSUPPORTED})
# The schemas of the shorthand that scenario files accept. In a file, `restart` is a regular step.
FILE_SHORTHAND: Final[Mapping[str, Schema]] = {
    **{word: object_with({word: SELECTOR}, required=(word,)) for word in RESTARTS if word != "restart"},
    "add": object_with({"add": one_or_list(NAME), "zone": TEXT, "voter": BOOLEAN}, required=("add",)),
    "replace": object_with({"replace": NAME, "with": NAME, "zone": TEXT}, required=("replace", "with")),
}
_STOPS: Final = frozenset({"stop", "crash", "wipe", "leave", "disk"})
_STARTS: Final = frozenset({"start", "restart"})
_DESTRUCTIVE: Final = frozenset(  # verbs that discard data or remove members
    {"wipe", "crash", "remove", "leave", "replace", "change", "demote", "disk", "peers_json", "readdress"}
)


class Translator:
    """Expands a plan's steps in order, tracking which servers are down whenever the steps identify them by name.

    `down` lists the servers that start out down, and `zone_of` maps each server to its zone.
    """

    def __init__(self, names: Collection[str], down: Collection[str], zone_of: Mapping[str, str]) -> None:
        self._names = set(names)
        self._down = set(down)
        self._zone_of = zone_of
        self._unknown_servers_down = False  # whether an earlier step took servers down without naming them

    def steps(self, words: Sequence[str], keys: Collection[str]) -> list[str] | None:
        """Return the steps that `words` expand to, or None if they already form a regular step.

        `keys` lists the optional keys that the verb accepts. A step that uses any of them has the same meaning as in a
        scenario file. Raises ValueError for invalid shorthand.
        """
        steps = self._expand(words) if set(keys).isdisjoint(words) else None
        for step in [" ".join(words)] if steps is None else steps:
            self.track(step.split())
        return steps

    def _expand(self, words: Sequence[str]) -> list[str] | None:
        verb, *values = words
        if verb in UNSUPPORTED:
            raise ValueError(UNSUPPORTED[verb])
        if verb in RESTARTS:
            return self._restarts(verb, values)
        if verb == "leave" and values and self._down.issuperset(values):
            return [f"remove {' '.join(values)}"]
        if verb not in WORDS:
            return None
        if verb == "replace" and len(values) == 3 and (zone := self._zone_of.get(values[0])):
            values += ["zone", zone]
        forms = [form for form in STEPS if form.split()[0] == verb]
        for form in forms:
            expected = form.split()[1:]
            if len(expected) != len(values):
                continue
            arguments = dict(zip(expected, values, strict=True))
            if all(word.isupper() or word == value for word, value in arguments.items()):
                return self._substitute(STEPS[form], arguments)
        raise ValueError(f"expected '{forms[0]}'")

    def _substitute(self, steps: Sequence[str], arguments: Mapping[str, str]) -> list[str]:
        filled = [" ".join(arguments.get(word, word) for word in step.split()) for step in steps]
        # Remove a dead member first, because some products won't add a new member until it's gone.
        if filled[-1].startswith("leave ") and arguments["OLD"] in self._down:
            return [f"remove {arguments['OLD']}", *filled[:-1]]
        return filled

    def _restarts(self, verb: str, values: Sequence[str]) -> list[str] | None:
        """Expand a restart into stop and start steps.

        Returns None if `restart` should only start servers that are down. That applies when the selected servers are
        already down, when a selector is used while any server is down, or when an earlier step took down unnamed
        servers.
        """
        if not values:
            raise ValueError(f"'{verb}' requires a server name")
        are_names = self._names.issuperset(values)
        already_down = self._down.issuperset(values) if are_names else bool(self._down)
        if verb == "restart" and (self._unknown_servers_down or already_down):
            return None
        stop, start = (step.split()[0] for step in STEPS[f"{verb} SERVER"])
        if are_names:
            steps = []
            for name in values:
                if name not in self._down:
                    steps.append(f"{stop} {name}")
                steps.append(f"{start} {name}")
            return steps
        if len(values) == 1:  # A selector such as `leader` would match a different server after the stop.
            return [f"{stop} {values[0]} as restarted", f"{start} restarted"]
        return [f"{step} {' '.join(values)}" for step in (stop, start)]

    def track(self, words: Sequence[str]) -> None:
        """Record which servers a step adds, stops, or starts."""
        verb, *values = words
        if verb == "add":
            self._names.update(takewhile(lambda value: value not in ("zone", "voter"), values))
        elif verb in _STOPS and self._names.issuperset(values):
            self._down.update(values)
        elif verb in _STOPS and values[-2:] != ["as", "restarted"]:
            self._unknown_servers_down = True
        elif _starts_all_servers(verb, values):
            self._down.clear()
        elif verb in _STARTS:
            self._down.difference_update(values)


def _starts_all_servers(verb: str, values: list[str]) -> bool:
    if verb in ("clear_faults", "calm"):
        return all(value.lower() == "true" for value in values)
    return verb in _STARTS and values == ["all"]


def with_patient_promotion(verb: str, steps: Sequence[str]) -> list[str]:
    """Make the promotion in an expanded `replace` retry until the new server has caught up. Plans retry every step."""
    return [f"{step} retry 100ms" if verb == "replace" and step.startswith("promote ") else step for step in steps]


def safe_hint(word: str, verbs: Collection[str]) -> str:
    """Return a hint to append to an error about an unknown verb.

    The hint suggests the intended verb. If that verb would discard data or remove members, it lists all verbs instead.
    """
    known = sorted({"add", *WORDS, *verbs})
    verb = intended_verb(word, known)
    if verb and verb not in _DESTRUCTIVE:
        return f" (did you mean {verb!r}?)"
    return f" (choose from: {', '.join(known)})"
