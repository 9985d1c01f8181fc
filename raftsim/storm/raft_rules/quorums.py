"""Majorities, counted without the protocol's code. A joint configuration needs one in each half."""

from collections.abc import Collection

from raftsim.raft.config import Config


def voters_of(config: Config) -> set[str]:
    return {*config.voters, *config.outgoing}


def is_quorum(config: Config, ids: Collection[str]) -> bool:
    return _is_majority(config.voters, ids) and (not config.outgoing or _is_majority(config.outgoing, ids))


def _is_majority(voters: tuple[str, ...], ids: Collection[str]) -> bool:
    count = 0
    for id in voters:
        if id in ids:
            count += 1
    return 2 * count > len(voters)


def holds_vote(config: Config, id: str, incarnation: int) -> bool:
    """Return whether `id` is a voter, and `incarnation` is the disk that its vote belongs to."""
    is_voter = id in config.voters or id in config.outgoing
    return is_voter and any(server.id == id and server.incarnation == incarnation for server in config.servers)
