"""Helpers for tests of membership changes."""

import pytest

from raftsim.raft.config import Change, Config
from raftsim.raft.errors import Rejected
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.raft.settings import Settings
from tests.raft.harness import Cluster, Host

ANY_ROUND = 0  # earlier replies count, as if the request had been waiting since the election


def add(id: str) -> Change:
    """Add `id` as a voter, or make a non-voter a voter."""
    return Change(VOTER, id, id)


def listen(id: str) -> Change:
    """Add `id` as a non-voter, or make a voter a non-voter."""
    return Change(LEARNER, id, id)


def remove(id: str) -> Change:
    return Change(REMOVE, id)


def change(host: Host, *changes: Change) -> int:
    """Start the change, finish the turn, and return the new configuration's index."""
    index, term = host.raft.change(changes, host.time.now, ANY_ROUND)
    assert term == host.raft.term
    host.turn()
    return index


def rejected(host: Host, *changes: Change) -> Rejected:
    """Check that the change is refused and has no effect."""
    before = host.raft.log.last_index, host.raft.config
    with pytest.raises(Rejected) as refusal:
        host.raft.change(changes, host.time.now, ANY_ROUND)
    assert (host.raft.log.last_index, host.raft.config) == before
    return refusal.value


def rejection(host: Host, *changes: Change) -> str:
    return rejected(host, *changes).reason


def settled(*ids: str, config: Config | None = None, settings: Settings | None = None) -> tuple[Cluster, Host]:
    """A cluster with leader `a`, in which all logs are committed. Servers that are not in `config` have empty logs."""
    cluster = Cluster(*ids, config=config, settings=settings)
    for id in {*ids} - {*cluster.config.members()}:
        cluster[id].disk.entries.clear()
        cluster[id].restart()
    leader = cluster.elect("a")
    cluster.beat("a")
    return cluster, leader
