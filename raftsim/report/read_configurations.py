"""Extract the cluster's configuration history from a trace."""

from __future__ import annotations

from dataclasses import replace

from raftsim.report.report_model import Configuration
from raftsim.trace.event_json import compact
from raftsim.trace.events import COMMIT, CONFIG
from raftsim.trace.record import Record
from raftsim.trace.server_names import Names

Key = tuple[int, str]  # two leaders may write different configurations at the same index


class Configurations:
    def __init__(self) -> None:
        self._configurations: dict[Key, Configuration] = {}
        self._active: dict[str, Key] = {}

    def note(self, record: Record) -> None:
        if record.kind == CONFIG:
            index = record.fields["index"]
            config = record.fields["config"]
            key = self._active[record.node] = index, compact(config)
            members = (tuple(config[kind]) for kind in ("voters", "outgoing", "learners"))
            self._configurations.setdefault(key, Configuration(index, record.time, None, *members))
        elif record.kind == COMMIT and record.fields["role"] == "leader" and record.node in self._active:
            key = self._active[record.node]
            if key[0] <= record.fields["index"] and self._configurations[key].committed_s is None:
                self._configurations[key] = replace(self._configurations[key], committed_s=record.time)

    def result(self, names: Names) -> tuple[Configuration, ...]:
        """Return the configurations with server IDs replaced by names. `names` must include every server."""
        return tuple(
            replace(
                config,
                voters=tuple(map(names, config.voters)),
                outgoing=tuple(map(names, config.outgoing)),
                learners=tuple(map(names, config.learners)),
            )
            for config in self._configurations.values()
        )
