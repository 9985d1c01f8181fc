"""Detects when a membership change has blocked the cluster, and decides whether the leader could have avoided it.

A server uses the latest configuration in its log, whether or not it's committed. Suppose that configuration depends on
a permanently lost server, and the leader fails before rolling the change back. Then no server can be elected, and the
only way to recover is with peers.json.

A leader can rule out earlier failures by sending a heartbeat after the request arrives. A block is therefore
unavoidable only if a quorum of the new configuration replied to such a heartbeat, and then lost a server within an
election timeout of the change. Even then, a leader that could have rolled the change back must do so, rather than step
down, transfer leadership, or carry on. Any other block is a bug.
"""

from dataclasses import dataclass
from math import inf

from raftsim.bughunt.swarm.losses import Losses
from raftsim.check.reference_log import ReferenceLog
from raftsim.raft.raft import Raft
from raftsim.sim.world import World
from raftsim.storm.change_history import expected_state
from raftsim.storm.cluster_queries import has_quorum, raft_of


@dataclass(frozen=True, slots=True)
class Block:
    """A configuration under which no server can be elected.

    `started` is when the change to this configuration started, or -inf for the initial configuration. `lost_voters`
    maps the name of each lost voter to the time it was lost.
    """

    started: float
    lost_voters: dict[str, float]
    unavoidable: bool

    def __str__(self) -> str:
        change = (
            "the initial configuration"
            if self.started == -inf
            else f"the configuration change that started at {self.started:.3f} s"
        )
        lost = ", ".join(f"{name} (lost at {time:.3f} s)" for name, time in sorted(self.lost_voters.items()))
        return f"no server can be elected: {change} has no quorum without {lost}"


def find_block(world: World, losses: Losses) -> Block | None:
    """Return the block if the servers' logs rule out every election. All servers that aren't dead must be up."""
    survivors = [raft for name in world.names if (raft := raft_of(world, name)) is not None]
    if any(_is_electable(candidate, survivors) for candidate in survivors):
        return None
    # The most up-to-date log is decisive, because its server won't vote for any candidate with an older log. That
    # server might be a non-voter, though, so also check the servers that can campaign.
    candidates = [raft for raft in survivors if _campaigns(raft)]
    for group in (survivors, candidates):
        newest = max(group, key=lambda raft: (raft.log.last_term, raft.log.last_index), default=None)
        if newest is not None and not losses.keeps_quorum(newest.config):
            return _classify(world, losses, newest)
    return None


def holds_committed_log(world: World) -> bool:
    """Return whether a running server has every committed entry, so a peers.json recovery would lose nothing."""
    expected = expected_state(world)
    return any(expected.node(name).log.agrees(expected.committed, expected.committed.last) for name in world.alive)


def _campaigns(raft: Raft) -> bool:
    configs = raft.configs[-1:] if raft.config.is_voter(raft.id) else raft.configs
    return any(config.has_vote(raft.id, raft.bootstrap.incarnation) for _, config in configs)


def _is_electable(candidate: Raft, survivors: list[Raft]) -> bool:
    votes = [
        voter.id
        for voter in survivors
        if candidate.config.has_vote(voter.id, voter.bootstrap.incarnation)
        and voter.log.is_up_to_date(candidate.log.last_index, candidate.log.last_term)
    ]
    return _campaigns(candidate) and has_quorum(candidate.config, votes)


def _classify(world: World, losses: Losses, raft: Raft) -> Block:
    config = raft.config
    log = expected_state(world).node(world.name_of(raft.id)).log
    start = losses.history.start_at(log, log.last)
    started = start.time
    lost_at = {world.name_of(id): losses.lost_at(config, id) for id in config.members() if config.is_voter(id)}
    had_quorum_before = losses.keeps_quorum(config, until=started - losses.timeout_s)
    has_quorum_after = losses.keeps_quorum(config, until=started + losses.timeout_s)
    lost_voters = {name: time for name, time in lost_at.items() if time < inf}
    raced = has_quorum(config, start.confirmed_by) and had_quorum_before and not has_quorum_after
    return Block(started, lost_voters, unavoidable=raced and not _missed_rollback(losses, raft, log))


def _missed_rollback(losses: Losses, raft: Raft, log: ReferenceLog) -> bool:
    """Return whether the leader had the chance to restore a configuration that still has a quorum."""
    entry = losses.history.entry_at(log, log.last)
    if entry is None or not losses.keeps_quorum(entry.previous):
        return False
    still_leader = raft.ready and raft.config_index > raft.commit
    return entry.abandoned or still_leader
