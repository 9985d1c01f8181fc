"""The `deploy` step, which chooses between two versions of a replicated class."""

from dataclasses import dataclass
from typing import Protocol, runtime_checkable

from raftsim.scenario.model.selectors import Selector
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import INVALID


class Deployments(Protocol):
    def deploy(self, name: str, version: str) -> None: ...


@runtime_checkable
class DeployingFaults(Protocol):
    """The faults of a target without a reference, which otherwise tracks the servers' versions."""

    @property
    def versions(self) -> Deployments | None: ...


@dataclass(frozen=True, slots=True)
class Deploy:
    server: Selector
    version: str

    async def execute(self, context: RunContext) -> None:
        target = context.target
        owner = target.faults if isinstance(target.faults, DeployingFaults) else target.reference
        if owner is None or owner.versions is None:
            raise Ended(INVALID, "'deploy' requires the top-level keys 'machine' and 'previous_machine'")
        servers = context.find(self.server)
        for name in servers:
            owner.versions.deploy(name, self.version)
        context.announce("deploy", self.server.text, servers, f", the {self.version} version from the next start")
