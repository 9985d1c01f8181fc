"""The `deploy` step, which chooses between two versions of a replicated class."""

from dataclasses import dataclass

from raftsim.scenario.model.selectors import Selector
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import INVALID


@dataclass(frozen=True, slots=True)
class Deploy:
    server: Selector
    version: str

    async def execute(self, context: RunContext) -> None:
        reference = context.target.reference
        if reference is None or reference.versions is None:
            raise Ended(INVALID, "'deploy' requires the top-level keys 'machine' and 'previous_machine'")
        servers = context.find(self.server)
        for name in servers:
            reference.versions.deploy(name, self.version)
        context.announce("deploy", self.server.text, servers, f", the {self.version} version from the next start")
