"""Recomputes the counts that a server keeps up to date step by step. Both tiers check them.

A wrong count is rarely visible at first, because it only shifts a limit. The leader's uncommitted bytes aren't here,
because the rule `limits` checks them at every commit.
"""

from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Final

from raftsim.base.counts import Recount
from raftsim.raft.log import size_of
from raftsim.server.node_view import NodeParts

_INTERVAL: Final = 17  # A prime, so that servers that take turns all get checked.


class Sample:
    """Chooses the syncs at which a server is checked. A wrong count stays wrong, and a recount is slow."""

    def __init__(self) -> None:
        self._syncs = 0

    def is_due(self) -> bool:
        self._syncs += 1
        return self._syncs % _INTERVAL == 0


def find_wrong_count(node: NodeParts, others: Iterable[Recount] = ()) -> str:
    """Describe a wrong count in a clause without a subject, or return "". Call this between two inputs."""
    for noun, cached, actual in chain(_counts(node), others):
        if cached != actual:
            return f"counts {cached} {noun}, but has {actual}"
    return ""


def _counts(node: NodeParts) -> Iterator[Recount]:
    log, compaction = node.raft.log, node.compaction
    yield "log entries", log.last_index - log.base_index, len(log.slice(log.base_index, log.last_index + 1))
    for progress in node.raft.progress.values():
        window = progress.window
        yield "bytes in flight to a follower", window.inflight_bytes, sum([sent.size for sent in window.inflight])
    if log.base_index <= compaction.attempted_index <= node.applied_index:  # Otherwise, a restore is pending.
        applied = log.slice(compaction.attempted_index, node.applied_index)
        yield "bytes applied since its last snapshot", compaction.applied_bytes, size_of(applied)
    yield "bytes of an operator's restore", node.restore_buffer.size, sum(map(len, node.restore_buffer.parts))
    if node.layers.sessions is not None:
        for session in node.layers.sessions.open_sessions():
            yield "bytes of a session's results", session.size, sum(map(len, session.results.values()))
