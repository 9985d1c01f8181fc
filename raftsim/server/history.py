"""The identity of a history, which is one line of descent of a cluster's log.

Raft assumes that two entries with the same index and term are identical, and that committed entries are never lost.
Both hold only within one history. Every bootstrap and every forced recovery (peers.json) starts a new history, and
servers with different histories reject each other. Unlike the cluster ID, a history's ID can't be configured.

A bootstrap gives its history the same ID that it generates for the cluster (cluster_id.py). Releases before 0.4.0
stored only the cluster ID, so their data belongs to the history with that ID.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from raftsim.raft.config import Config
from raftsim.raft.log import HardState
from raftsim.server.cluster_id import cluster_conflict, printable, short_digest

_TERM_GAP: Final = 1_000_000
_MAX_ENTERED: Final = 1000
_RECOVER_ALONE: Final = "If no server has a leader, recover from the server with the most up-to-date log alone"


@dataclass(frozen=True, slots=True)
class History:
    """A history's ID, and the number of forced recoveries since the cluster was bootstrapped."""

    id: str
    recoveries: int = 0


@dataclass(frozen=True, slots=True)
class Recovery:
    """One server's forced recovery, which left the history `previous` and continued in `term`.

    `renumbers` is False if a release before 0.7.0 made it. That history may have been serving for a long time, so its
    indexes stay as they are (fresh_indexes.py).
    """

    previous: History
    history: History
    term: int
    renumbers: bool = True


def recover_history(
    current: History,
    last_recovery: Recovery | None,
    members: Config,
    *,
    entered: Sequence[str],
    term: int,
    last_log_term: int,
    nonce: int,
) -> tuple[Recovery, list[str]]:
    """Return the history and term that a server continues with after a forced recovery, and the new `entered`.

    `entered` has the IDs of the histories that this server's earlier recoveries started, including those that were
    undone. `nonce` is a random number.

    Several survivors can't consult each other, so they derive the ID from what they share: the old history and the new
    members. They also skip far ahead in terms. One survivor may have entries from terms that the others never saw, and
    a new leader must not reuse those terms or lose an election to them.
    """
    previous = current
    if last_recovery is not None and last_log_term < last_recovery.term:
        # No leader has reached this server since its last recovery, so that recovery left no trace in the log. Starting
        # from the history before it lets an operator correct or repeat peers.json on only some of the survivors.
        previous = last_recovery.previous
        entered = [id for id in entered if id != current.id]
    listing = sorted((server.id, server.address, members.is_voter(server.id)) for server in members.servers)
    is_alone = len(listing) == 1
    # A server that undid a recovery has lost its votes and entries from that history, so it must not enter it again.
    attempt = nonce if is_alone else 0
    history_id = short_digest(repr((previous.id, listing, attempt)))
    while history_id in entered:
        attempt += 1
        history_id = short_digest(repr((previous.id, listing, attempt)))
    history = History(history_id, previous.recoveries + 1)
    recovery = Recovery(previous, history, term if is_alone else term + _TERM_GAP)
    return recovery, [*entered, history.id][-_MAX_ENTERED:]


def recovered_hard_state(hard: HardState, recovery: Recovery) -> HardState:
    """Return a recovered server's term and vote. The operator has made it a founder, whatever its incarnation."""
    return HardState(recovery.term, hard.vote if recovery.term == hard.term else None, founder=True)


def peer_conflict(
    peer_name: str, peer_cluster_id: str, peer_history: History | None, own_cluster_id: str, own_history: History | None
) -> str:
    """Return why this server must not connect to a peer, or "" if both have the same cluster and history."""
    if conflict := cluster_conflict(peer_name, peer_cluster_id, own_cluster_id):
        return conflict
    theirs = peer_history or History(peer_cluster_id)
    ours = own_history or History(own_cluster_id)
    if theirs.id == ours.id:
        return ""
    name = printable(peer_name)
    mismatch = f"{name} has history {theirs.id!r}, but this server has {ours.id!r}"
    if theirs.recoveries != ours.recoveries:
        stale = name if theirs.recoveries < ours.recoveries else "this server"
        return (
            f"{mismatch}. The data on {stale} is from before a peers.json recovery. If you keep the recovered data, "
            f"stop {stale} and every other server with its history. If that peers.json lists one of them, give it the "
            f"same file. Otherwise, move its data directory aside. Then restart them. {_RECOVER_ALONE}"
        )
    cause = "They were recovered separately" if ours.recoveries else "One of them has data from an earlier cluster"
    return (
        f"{mismatch}. {cause}. If you keep the leader's data, stop every server with another history_id, move their "
        f"data directories aside, and restart them. {_RECOVER_ALONE}"
    )
