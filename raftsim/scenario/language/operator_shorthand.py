"""Expand operator shorthand, such as `upgrade n2`, into scenario steps."""

from collections.abc import Collection, Mapping, Sequence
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
# The schemas of the shorthand that scenario files accept. `restart` is a regular step, except in a plan.
FILE_SHORTHAND: Final[Mapping[str, Schema]] = {
    **{word: object_with({word: SELECTOR}, required=(word,)) for word in RESTARTS if word != "restart"},
    "add": object_with({"add": one_or_list(NAME), "zone": TEXT, "voter": BOOLEAN}, required=("add",)),
    "replace": object_with({"replace": NAME, "with": NAME, "zone": TEXT}, required=("replace", "with")),
}
PLAN_SHORTHAND: Final = ("restart", "leave")  # in a plan, their meaning depends on whether the server is down
_UNNAMED: Final = "?"  # stands for servers that a step took down without naming them
_STOPS: Final = frozenset({"stop", "crash", "power_off", "wipe", "leave", "disk"})
_STARTS: Final = frozenset({"start", "restart", "readdress"})
_DESTRUCTIVE: Final = frozenset(  # verbs that discard data or remove members
    {"wipe", "crash", "power_off", "remove", "leave", "replace", "change", "demote", "disk", "peers_json", "readdress"}
)


def arguments_of(words: Sequence[str]) -> tuple[str, dict[str, str]]:
    """Return the key of `STEPS` that `words` match, and its placeholders' values. Raises ValueError if none does."""
    verb, *values = words
    forms = [form for form in STEPS if form.split()[0] == verb]
    for form in forms:
        expected = form.split()[1:]
        if len(expected) == len(values):
            arguments = dict(zip(expected, values, strict=True))
            if all(word.isupper() or word == value for word, value in arguments.items()):
                return form, arguments
    raise ValueError(f"expected '{forms[0]}'")


class Translator:
    """Expands a scenario's shorthand in order, given which servers the earlier steps added, stopped, and started.

    `down` lists the servers that start out down, and `zone_of` maps each server to its zone. `planned` is set if the
    steps are a maintenance plan.
    """

    def __init__(
        self, names: Collection[str], down: Collection[str], zone_of: Mapping[str, str], *, planned: bool
    ) -> None:
        self.planned = planned
        self._names = set(names)
        self._down = set(down)  # servers, and bound names whose servers depend on the run
        self._zone_of = dict(zone_of)
        self._bound: dict[str, set[str]] = {}

    def restart(self, verb: str, servers: Sequence[str]) -> list[str]:
        """Return the steps that restart servers one at a time.

        If all of them may be down, `restart` stays a regular step, which starts those that are.
        """
        if verb == "restart" and all(map(self._may_be_down, servers)):
            return [f"restart {' '.join(servers)}"]
        return [step for server in servers for step in self._restart_one(verb, server)]

    def leave(self, servers: Sequence[str]) -> list[str]:
        """Return the steps that take servers out of the cluster. A server that's down can't leave by itself."""
        if not any(map(self._is_down, servers)):
            return [f"leave {' '.join(servers)}"]
        return [f"{'remove' if self._is_down(server) else 'leave'} {server}" for server in servers]

    def replace(self, words: Sequence[str]) -> list[str]:
        """Expand `replace OLD with NEW`. By default, NEW is in the zone of OLD. Raises ValueError if it's invalid."""
        old = words[1]
        zone = self._zone_of.get(old) if len(words) == 4 else None
        add, promote, leave = self._substitute([*words, "zone", zone] if zone else words)
        if not self.planned:
            promote += " retry 100ms"  # until the new server has caught up; plans retry every step
        # Remove a dead member first, because some products won't add a new member until it's gone.
        return [*self.leave([old]), add, promote] if self._is_down(old) else [add, promote, leave]

    def track(self, verb: str, selectors: Sequence[str], binding: str) -> None:
        """Record which servers a step stops or starts. `binding` is the step's `as` key, or "" if it has none."""
        servers = self._resolve(selectors)
        if binding in self._down:  # Its earlier servers stay down, and no longer have a name.
            self._down.add(_UNNAMED)
        if binding:
            servers = self._bound[binding] = {binding} if _UNNAMED in servers else servers
        if verb in _STOPS:
            self._down |= servers
        elif _starts_all_servers(verb, selectors):
            self._down.clear()
        elif verb in _STARTS:
            self._down -= servers - {_UNNAMED}

    def track_join(self, name: str, zone: str | None) -> None:
        self._names.add(name)
        self._down.discard(name)
        if zone:
            self._zone_of[name] = zone

    def _restart_one(self, verb: str, server: str) -> list[str]:
        if self._is_down(server):
            return [f"start {server}"]
        if server in self._names:
            return self._substitute([verb, server])
        # A selector such as `leader` would match a different server after the stop.
        return [f"stop {server} as restarted", "start restarted"]

    def _resolve(self, selectors: Sequence[str]) -> set[str]:
        groups = ({word} if word in self._names else self._bound.get(word, {_UNNAMED}) for word in selectors)
        return {server for group in groups for server in group}

    def _is_down(self, selector: str) -> bool:
        servers = self._resolve([selector])
        return _UNNAMED not in servers and self._down.issuperset(servers)

    def _may_be_down(self, selector: str) -> bool:
        servers = self._resolve([selector])
        if self._names.issuperset(servers | self._down):
            return not servers.isdisjoint(self._down)
        return bool(self._down)

    def _substitute(self, words: Sequence[str]) -> list[str]:
        form, arguments = arguments_of(words)
        return [" ".join(arguments.get(word, word) for word in step.split()) for step in STEPS[form]]


def _starts_all_servers(verb: str, values: Sequence[str]) -> bool:
    if verb == "clear_faults":
        return all(value.lower() in ("true", "{except: slow}") for value in values)
    return verb in _STARTS and list(values) == ["all"]


def safe_hint(word: str, verbs: Collection[str]) -> str:
    """Return a hint to append to an error about an unknown verb.

    The hint suggests the intended verb. If that verb would discard data or remove members, it lists all verbs instead.
    """
    known = sorted({"add", *WORDS, *verbs})
    verb = intended_verb(word, known)
    if verb and verb not in _DESTRUCTIVE:
        return f" (did you mean {verb!r}?)"
    return f" (choose from: {', '.join(known)})"
