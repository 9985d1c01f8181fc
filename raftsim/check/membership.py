"""The invariant for membership changes: the old and new quorums always overlap."""

from typing import Any, ClassVar

from raftsim.check.expected_state import LEADER, ExpectedServer, Invariant
from raftsim.check.violation import HELD


class ConfigurationSafety(Invariant):
    """The old and new majorities overlap at every step of a membership change (dissertation chapter 4).

    A change either adds or removes one voter, or enters or leaves a joint configuration. The active configuration is
    the last one in the log.

    A leader starts a change only after committing both the previous change and an entry from its own term. (The second
    condition fixes the bug reported in 2015.) While the previous change is uncommitted, the leader may only roll it
    back, by appending the last committed configuration again. Only such a rollback may return from a joint
    configuration to its old voters.
    """

    name: ClassVar[str] = "configuration safety"
    description: ClassVar[str] = "the old and new majorities overlap in every membership change"

    def on_config(self, node: ExpectedServer, config: Any) -> str | None:
        if node.role != LEADER:
            return None
        _, committed = node.log.config_at(node.commit)
        rolls_back = committed is not None and _votes(config.config) == _votes(committed)
        if committed is not None and _returns_to_old_voters(committed, config.config):
            return f"{node.name} reverted a committed joint configuration to its old voters at index {config.index}"
        if node.config_index > node.commit and not rolls_back:
            return (
                f"{node.name} started a membership change at index {config.index} "
                f"before the change at index {node.config_index} was committed"
            )
        if node.log.term_at(node.commit) != node.term:
            return (
                f"{node.name} started a membership change at index {config.index} "
                f"before committing an entry in term {node.term}"
            )
        return HELD

    def on_write(self, node: ExpectedServer, _: Any) -> str | None:
        change = self._expected.change
        if not change.first_index:
            return None
        last, before = node.log.config_at(change.first_index - 1)
        verdict = HELD if before is not None and change.configs else None
        term_before = node.log.term_at(last)
        for last, config in change.configs:
            term = change.terms[last - change.first_index]
            if before is not None and _returns_to_old_voters(before, config):
                # A later leader commits the joint configuration with its first entry, so it can't roll it back.
                if term != term_before:
                    return f"{node.name} accepted a rollback at index {last} of a joint configuration from another term"
            elif before is not None and not overlap(before, config):
                return (
                    f"{node.name} accepted a configuration at index {last} whose majority may not overlap with the "
                    "previous configuration's"
                )
            before, term_before = config, term
        return self._check_active_config(node, last) or verdict

    def on_restore(self, node: ExpectedServer, _: Any) -> str | None:
        return self._check_active_config(node, node.log.config_at(node.log.last)[0])

    def _check_active_config(self, node: ExpectedServer, last: int) -> str | None:
        if last != node.config_index:
            return (
                f"{node.name} is using the configuration at index {node.config_index}, but the latest in its log is "
                f"at index {last}"
            )
        return None


def _votes(config: Any) -> tuple[Any, Any]:
    return config.voters, config.outgoing


def _returns_to_old_voters(old: Any, new: Any) -> bool:
    """Return whether `new` has exactly the voters that the joint configuration `old` was about to replace."""
    return bool(old.outgoing and not new.outgoing and new.voters == old.outgoing and new.voters != old.voters)


def _voting_disks(config: Any) -> dict[str, int]:
    voters = {*config.voters, *config.outgoing}
    return {server.id: server.incarnation for server in config.servers if server.id in voters}


def overlap(old: Any, new: Any) -> bool:
    """Return whether `new` is a forward step from `old`, so that any two of their quorums share a voter."""
    old_disks = _voting_disks(old)
    if any(old_disks.get(id, incarnation) != incarnation for id, incarnation in _voting_disks(new).items()):
        return False  # Another disk is another voter, even if it has the same ID.
    if old.outgoing and new.outgoing:
        return bool(old.voters == new.voters and old.outgoing == new.outgoing)
    if new.outgoing:
        return bool(new.outgoing == old.voters)
    if old.outgoing:
        return bool(new.voters == old.voters)
    return len(set(old.voters) ^ set(new.voters)) <= 1
