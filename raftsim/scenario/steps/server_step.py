"""The base class for steps that act on each selected server, such as `crash` and `isolate`."""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass

from raftsim.scenario.model.selectors import Selector
from raftsim.scenario.steps.run_context import RunContext


@dataclass(frozen=True, slots=True)
class ServerStep(ABC):
    """A step that is taken for each of the servers that it selects. Its class has the name of the verb.

    `bind`: the name that these servers get.
    """

    server: Selector
    bind: str | None

    async def take(self, context: RunContext) -> None:
        servers = self.find(context)
        named = context.bind(self.bind, servers)
        for name in servers:
            await self.take_for(context, name)
        context.announce(type(self).__name__.lower(), self.server.text, servers, named)

    def find(self, context: RunContext) -> tuple[str, ...]:
        return context.find(self.server)

    @abstractmethod
    async def take_for(self, context: RunContext, name: str) -> None:
        """Take the step for one server."""
