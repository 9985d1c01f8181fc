"""The base class for steps that act on each selected server, such as `stop` and `resume`."""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass

from raftsim.scenario.model.selectors import Selector
from raftsim.scenario.steps.run_context import RunContext


@dataclass(frozen=True, slots=True)
class ServerStep(ABC):
    """A step that runs once for each server that it selects.

    A subclass must be named after its scenario keyword. `bind` is the name to bind to the selected servers.
    """

    server: Selector
    bind: str | None

    async def take(self, context: RunContext) -> None:
        servers = self.find(context)
        binding = context.bind(self.bind, servers)
        for name in servers:
            await self.take_for(context, name)
        context.announce(type(self).__name__.lower(), self.server.text, servers, binding)

    def find(self, context: RunContext) -> tuple[str, ...]:
        return context.find(self.server)

    @abstractmethod
    async def take_for(self, context: RunContext, name: str) -> None:
        """Run the step for one server."""
