"""Remove identifying information from logs that have been read, so that nothing derived from them can contain it."""

import re
from functools import cache
from typing import Final

from raftsim.ops.logs.classify_lines import MESSAGES
from raftsim.ops.logs.events import UNNAMED, Event, Logs
from raftsim.ops.logs.load_catalog import catalog_for
from raftsim.ops.logs.log_line import LogLine
from raftsim.ops.logs.reading.sources import Problem
from raftsim.ops.logs.redaction import Redactor

_SERVER_FIELDS: Final = ("peer", "leader")
_FIXED_FIELDS: Final = ("reason", "what")  # These hold raftsim's own words.
_ADDRESS: Final = re.compile(r"(?:[\w.-]+|\[[0-9a-f:]+\]):\d{1,5}")
_LOGGER_NAME: Final = re.compile(r"[a-z_.-]+")
# Loggers whose names can include the name of a mount or a plugin.
_CONFIGURABLE_LOGGERS: Final = ("auth.", "secrets.", "audit.", "seal.", "agent.plugin_loader.")


def anonymize(logs: Logs) -> None:
    """Replace server names, filenames, addresses, IDs, paths, and secrets with aliases, in place."""
    lines = list(dict.fromkeys((*logs.matches.lines(), *logs.digest.lines(), *logs.context.lines())))
    aliases = _Aliases(logs, lines)
    for event in logs.events:
        aliases.apply_to_event(event)
    for line in lines:
        aliases.apply_to_line(line)
    for match in logs.matches:
        match.values = {key: aliases.field(key, value) for key, value in match.values.items()}
    for shift in logs.shifts:
        shift.server, shift.reference = aliases.server(shift.server), aliases.server(shift.reference)
    logs.names = {aliases.field("peer", identifier): aliases.server(name) for identifier, name in logs.names.items()}
    logs.problems = [Problem(aliases.file(name), aliases.text(reason)) for name, reason in logs.problems]


class _Aliases:
    def __init__(self, logs: Logs, lines: list[LogLine]) -> None:
        redactor = Redactor(_catalog_words())
        self.text = cache(redactor.redact)
        self._files: dict[str, str] = {}
        everything: list[Event | LogLine] = [*logs.events, *lines]
        servers = [line.server for line in everything]
        servers += [event[key] for event in logs.events for key in _SERVER_FIELDS]
        servers += [voter for event in logs.events for voter in event.voters]
        # A server that's known only by its address keeps that address's alias, so the findings match the quoted lines.
        named = (name for name in servers if name not in ("", UNNAMED) and not _ADDRESS.fullmatch(name))
        self._servers = {name: redactor.alias("server", name) for name in named}
        for name in {*servers, *logs.names}:
            redactor.add_name(name.rpartition(":")[0] if _ADDRESS.fullmatch(name) else name)
        for line in lines:
            if _LOGGER_NAME.fullmatch(line.logger) and line.own and not line.logger.startswith(_CONFIGURABLE_LOGGERS):
                redactor.allow(line.logger)
        for text in {line.text for line in everything}:
            redactor.learn(text)
        for match in logs.matches:
            for key in {"peer", "name", "host", "node"} & match.values.keys():
                redactor.add_name(match.values[key])

    def server(self, name: str) -> str:
        return self._servers.get(name) or (name if name == UNNAMED else self.text(name))

    def file(self, name: str) -> str:
        return self._files.setdefault(name, f"file-{len(self._files) + 1}")

    def field(self, key: str, value: str) -> str:
        if key in _SERVER_FIELDS:
            return self.server(value)
        # The key can be what marks a value as a secret.
        return self.text(f"{key}={value}").partition("=")[2]

    def apply_to_event(self, event: Event) -> None:
        event.server, event.file, event.text = self.server(event.server), self.file(event.file), self.text(event.text)
        event.voters = tuple(map(self.server, event.voters))
        event.fields = {
            key: value if key in _FIXED_FIELDS or value.isdecimal() else self.field(key, value)
            for key, value in event.fields.items()
        }

    def apply_to_line(self, line: LogLine) -> None:
        line.server, line.file = self.server(line.server), self.file(line.file)
        line.text, line.logger = self.text(line.text), self.text(line.logger)
        line.message, line.error = self.text(line.message), self.text(line.error)
        line.fields = {self.text(key): self.field(key, value) for key, value in line.fields.items()}


@cache
def _catalog_words() -> frozenset[str]:
    """Return the words of the known messages. A server that's named "leader" mustn't garble every line."""
    texts = [*(message.label for message in MESSAGES), *(message.literal for message in catalog_for("").messages)]
    return frozenset(re.findall(r"[a-z]+", " ".join(texts).lower()))
