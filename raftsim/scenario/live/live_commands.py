"""Start the commands of `exec` steps, with an environment that points them at a local cluster."""

import os
from collections.abc import Sequence
from pathlib import Path

from raftsim.base.supervised_command import CommandSpec, SupervisedCommand
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.products.registry import ADDRESS_VARIABLES
from raftsim.scenario.live.live_deletions import streamed_deletions
from raftsim.scenario.model.deletions import Deletions
from raftsim.scenario.model.target import TargetError


class LiveCommands:
    """The commands of one run. They start in `directory`. If it's None, the run isn't allowed to start any."""

    def __init__(self, cluster: LocalCluster, directory: Path | None) -> None:
        self._cluster = cluster
        self._directory = directory
        self._started: list[SupervisedCommand] = []

    def environment(self, server: str | None) -> dict[str, str]:
        """Return a command's whole environment. By default, it has the same address as `raftsim cluster env`."""
        cluster = self._cluster
        address = cluster.entry_point().http_address if server is None else cluster.nodes[server].plan.http_address
        # The shell's own addresses and token may belong to a production cluster.
        foreign = {*ADDRESS_VARIABLES, "NOMAD_TOKEN"}
        inherited = {name: value for name, value in os.environ.items() if name not in foreign}
        return inherited | cluster.environment(address)

    def start(self, arguments: Sequence[str], environment: dict[str, str], timeout_s: float) -> SupervisedCommand:
        """Start a command. Raises TargetError."""
        if self._directory is None:
            raise TargetError("this cluster doesn't run commands")
        try:
            command = SupervisedCommand(CommandSpec(arguments, str(self._directory), environment, timeout_s))
        except OSError as error:
            raise TargetError(f"can't start a command: {error.strerror}") from None
        self._started = [*(other for other in self._started if other.result() is None), command]
        return command

    def deletions(self, server: str, indexes: range) -> Deletions:
        address = f"http://{self._cluster.nodes[server].plan.http_address}"
        return streamed_deletions(address, indexes, self._cluster.credentials.token)

    def close(self) -> None:
        """Stop the commands that are still running."""
        for command in self._started:
            command.stop()
