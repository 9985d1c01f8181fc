"""The base class for steps that act on each selected server, such as `stop` and `resume`."""

from abc import ABC, abstractmethod
from dataclasses import dataclass
from typing import ClassVar

from raftsim.scenario.model.selectors import Selector
from raftsim.scenario.steps.run_context import RunContext


@dataclass(frozen=True, slots=True)
class ServerStep(ABC):
    """A step that runs once for each server that it selects.

    `verb` is the step's scenario keyword, and `bind` is the name to bind to the selected servers.
    """

    verb: ClassVar[str]

    server: Selector
    bind: str | None

    async def execute(self, context: RunContext) -> None:
        servers = self.find(context)
        binding = context.bind(self.bind, servers)
        for name in servers:
            await self.execute_on(context, name)
        context.announce(self.verb, self.server.text, servers, binding)

    def find(self, context: RunContext) -> tuple[str, ...]:
        return context.find(self.server)

    @abstractmethod
    async def execute_on(self, context: RunContext, name: str) -> None:
        """Run the step for one server."""
