"""Detects a cluster that a membership change has blocked, and decides whether the leader could have avoided that.

A server uses the latest configuration in its log, committed or not. If that configuration needs a server that is gone
for good, and the leader fails before it rolls the change back, no server can be elected and only peers.json helps.

A leader needs an election timeout to notice a failure. So a block is unavoidable only if the change started within an
election timeout of a failure that it needed. Any other block is a bug.
"""

from __future__ import annotations

from dataclasses import dataclass
from math import inf

from raftsim.experiments.swarm.change_history import expected_state
from raftsim.experiments.swarm.final_repair import raft_of
from raftsim.experiments.swarm.losses import Losses, has_quorum
from raftsim.raft.raft import Raft
from raftsim.sim.world import World


@dataclass(frozen=True, slots=True)
class Block:
    """A configuration that prevents every election.

    `started` is the start of its change, -inf for the initial configuration. `lost_voters` has the time of each loss,
    by server name.
    """

    started: float
    lost_voters: dict[str, float]
    unavoidable: bool

    def __str__(self) -> str:
        change = "the initial configuration" if self.started == -inf else f"a change started at {self.started:.3f} s"
        lost = ", ".join(f"{name} (lost at {time:.3f} s)" for name, time in sorted(self.lost_voters.items()))
        return f"no server can be elected: {change} has no quorum without {lost}"


def find_block(world: World, losses: Losses) -> Block | None:
    """Return the block if the servers' logs rule out every election. All servers that aren't dead must be up."""
    survivors = [raft for name in world.names if (raft := raft_of(world, name)) is not None]
    if any(_is_electable(candidate, survivors) for candidate in survivors):
        return None
    # The most up-to-date logs decide: their servers refuse to vote for any other candidate.
    for raft in sorted(survivors, key=lambda raft: (raft.log.last_term, raft.log.last_index), reverse=True):
        if not losses.keeps_quorum(raft.config):
            return _classify(world, losses, raft)
    return None


def _is_electable(candidate: Raft, survivors: list[Raft]) -> bool:
    campaigns = any(config.has_vote(candidate.id, candidate.founding.incarnation) for _, config in candidate.configs)
    votes = [
        voter.id
        for voter in survivors
        if candidate.config.has_vote(voter.id, voter.founding.incarnation)
        and voter.log.is_up_to_date(candidate.log.last_index, candidate.log.last_term)
    ]
    return campaigns and has_quorum(candidate.config, votes)


def _classify(world: World, losses: Losses, raft: Raft) -> Block:
    config = raft.config
    log = expected_state(world).node(world.name_of(raft.id)).log
    started = losses.history.started(log, log.last)
    lost_at = {world.name_of(id): losses.lost_at(config, id) for id in config.members() if config.is_voter(id)}
    had_quorum_before = losses.keeps_quorum(config, until=started - losses.timeout_s)
    has_quorum_after = losses.keeps_quorum(config, until=started + losses.timeout_s)
    lost_voters = {name: time for name, time in lost_at.items() if time < inf}
    return Block(started, lost_voters, unavoidable=had_quorum_before and not has_quorum_after)
