"""The initial autopilot and scheduler configurations, which come from the agent's settings."""

from contextlib import suppress
from typing import Any

from raftsim.machine.autopilot_config import AUTOPILOT, WithAutopilot
from raftsim.machine.base import InvalidRequest
from raftsim.machine.replicated_config import ConfigKind
from raftsim.machine.scheduler_config import SCHEDULER
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import Command, Submit


def is_initial_config(command: bytes) -> bool:
    """Return whether a command only applies to a cluster that still has the default configuration."""
    kinds: tuple[ConfigKind[Any], ...] = (AUTOPILOT, SCHEDULER)
    for kind in kinds:
        if command.startswith(kind.prefix):
            with suppress(InvalidRequest):
                return bool(kind.decode(command)[0] == kind.default.modify_index)
    return False


class InitialConfig:
    """Writes each configuration that differs from the default, unless the cluster has already changed it."""

    def __init__(self, machine: WithAutopilot, settings: NodeSettings, submit: Submit) -> None:
        self._machine = machine
        self._submit = submit
        self._term = -1  # the last term in which this server wrote the configurations
        configs: list[tuple[ConfigKind[Any], Any]] = [
            (AUTOPILOT, settings.first_autopilot),
            (SCHEDULER, settings.first_scheduler),
        ]
        self._configs = [(kind, config) for kind, config in configs if config != kind.default]

    def has(self, name: str) -> bool:
        """Return whether this server would write the named configuration as the leader."""
        return any(kind.name == name for kind, _ in self._configs)

    def tick(self, term: int) -> None:
        """Write the configurations once per term. Call this in every turn while the server is a ready leader."""
        if term == self._term:
            return
        self._term = term
        for kind, config in self._configs:
            unchanged_index = kind.default.modify_index
            if self._machine.query((kind.name,))["modify_index"] == unchanged_index:
                self._submit(Command(kind.command(config, unchanged_index)), lambda _: None)
