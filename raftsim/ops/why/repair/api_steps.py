"""The steps that send a request. Each command has -address, because NOMAD_ADDR may be the broken server."""

from collections.abc import Sequence
from dataclasses import dataclass

from raftsim.ops.why.commands import api_command, peer_flag
from raftsim.ops.why.findings import Action, Step
from raftsim.ops.why.repair.inventory import Replica


@dataclass(frozen=True, slots=True)
class ApiSteps:
    """`flags` are the user's options for reaching the servers."""

    contact: Replica
    flags: Sequence[str]

    def await_leader(self) -> Step:
        return Step(
            "Wait until there's a leader", self._command("operator raft list-peers"), action=Action.AWAIT_LEADER
        )

    def join(self, replica: Replica, condition: str = "") -> Step:
        # Unlike `add-peer`, this needs no ID, and doesn't demote a server that has joined in the meantime.
        command = self._command("server join", replica.address)
        return Step(
            f"Add {replica.name} to the cluster",
            command,
            condition=condition,
            servers=replica.keys,
            action=Action.JOIN,
            target=replica.name,
        )

    def announce(self, other: Replica) -> Step:
        description = f"Tell {other.name} about {self.contact.name}'s new address"
        return Step(
            description, self._command("server join", other.address), servers=self.contact.keys, action=Action.COMMAND
        )

    def promote(self, replica: Replica, id: str, condition: str = "") -> Step:
        command = self._command("operator raft promote-peer", "-wait", peer_flag(id, replica.address))
        return Step(
            f"Make {replica.name} a voter",
            command,
            condition=condition,
            servers=replica.keys,
            action=Action.PROMOTE,
            target=replica.name,
        )

    def remove(self, name: str, id: str, address: str, condition: str) -> Step:
        command = self._command("operator raft remove-peer", peer_flag(id, address))
        return Step(
            f"Remove {name}",
            command,
            destructive=True,
            condition=condition,
            servers=frozenset({id}),
            action=Action.REMOVE,
            target=name,
        )

    def back_up(self, filename: str, *flags: str) -> Step:
        command = self._command("operator snapshot save", *flags, filename)
        return Step(f"Back up {self.contact.name}'s cluster", command, servers=self.contact.keys, action=Action.COMMAND)

    def restore(self, filename: str, condition: str) -> Step:
        command = self._command("operator snapshot restore", filename)
        return Step(
            "Restore the backup",
            command,
            destructive=True,
            condition=condition,
            servers=self.contact.keys,
            action=Action.COMMAND,
        )

    def _command(self, name: str, *arguments: str) -> str:
        return api_command(name, self.contact.api_address, *self.flags, *arguments)
