"""Link faults for a live server.

The sender drops, duplicates, and delays messages, using the same models as the simulated network
(`raftsim.server.faults.link_model`). The receiver applies cuts, clogs, and holds. TCP connections stay open throughout,
so to the protocol a cut looks like a partition in which messages simply don't arrive.

A roster is only sent once on each connection, because TCP either retransmits it or breaks the connection. So the last
roster that a cut dropped goes ahead of the link's next message after the cut.
"""

import asyncio
import time
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from math import inf
from random import Random
from typing import Final

from raftsim.raft.errors import ProtocolViolation
from raftsim.raft.messages import Message
from raftsim.server.faults import link_model
from raftsim.server.faults.link_model import Link, LinkModel, LossReason, NetworkModel
from raftsim.server.faults.message_match import Match
from raftsim.server.peer_messages import MemberInfo, PeerMessage
from raftsim.server.ports import Observer
from raftsim.trace.events import DROP, DUPLICATE

MAX_HELD: Final = 10_000  # maximum number of held messages

Action = Callable[[PeerMessage], object]  # the final step for a message, which either sends or delivers it


class Hold:
    """Received messages that are being held back, each with a sequence number and an arrival time."""

    def __init__(self, match: Match, limit: int | None) -> None:
        self.caught = 0
        self.held: dict[int, tuple[float, PeerMessage, Action]] = {}
        self._match = match
        self._limit = MAX_HELD if limit is None else limit

    def takes(self, message: PeerMessage, action: Action) -> bool:
        """Hold `message` if it matches, and return whether it did.

        `action` is called if the message is later delivered.
        """
        if not isinstance(message, Message) or self.caught >= self._limit or not self._match.fits(message):
            return False
        self.caught += 1
        self.held[self.caught] = (time.monotonic(), message, action)
        return True


class LinkFaults:
    """The link faults on one server.

    - `blocked` holds the IDs of peers whose traffic is blocked in both directions.
    - `cuts` holds the links that are cut in one direction.
    - `models` maps each peer to the model for the link to that peer.
    - `holds` maps names to holds.
    - `effect_count` counts the faults that took effect on each link.
    - `dropped` counts the messages lost to cuts.
    """

    def __init__(self) -> None:
        self.blocked: frozenset[str] = frozenset()
        self.cuts: frozenset[Link] = frozenset()
        self.models: Mapping[str, NetworkModel] = {}
        self.holds: dict[str, Hold] = {}
        self.dropped = 0
        self.effect_count: Counter[tuple[Link, str]] = Counter()
        self.observer: Observer | None = None
        self._link_model = LinkModel(Random())
        self._clogs: Mapping[Link, float] = {}
        self._clogged: dict[Link, list[tuple[PeerMessage, Action]]] = {}  # the messages that each clog is holding back
        self._cut_rosters: dict[tuple[Link, str], tuple[MemberInfo, Action]] = {}  # by link and peer

    def block(self, peer_ids: Iterable[str]) -> None:
        """Block exactly these peers. An empty list unblocks all peers."""
        self.blocked = frozenset(peer_ids)

    def set_clogs(self, clogs: Mapping[Link, float]) -> None:
        """Clog exactly these links, each until the given time. A clog that ends early delivers its messages."""
        earlier, self._clogs = self._clogs, clogs
        for link, until in earlier.items():
            if clogs.get(link, -inf) < until:
                self._retry_clogged(link)

    def send(self, message: PeerMessage, transmit: Callable[[PeerMessage], bool]) -> bool:
        """Call `transmit` for each copy of `message` when it's due. Return False only if it definitely wasn't sent."""
        if not self._passes(message, message.dst, transmit):
            return True  # a sender can't detect a partition
        model = self.models.get(message.dst)
        if model is None:
            return transmit(message)
        link = (message.src, message.dst)
        now = time.monotonic()
        self.effect_count[link, link_model.SENT] += 1
        if type(message) in link_model.RELAYED:
            self._later(self._link_model.in_order(link, model, now), transmit, message)
            return True
        copies = self._link_model.send(link, model, message, now)
        if len(copies) > 1:
            self.effect_count[link, DUPLICATE] += 1
            self._notify(DUPLICATE, message)
        for copy in copies:
            if isinstance(copy, str):
                self._lose(message, copy)
                continue
            self.effect_count[link, link_model.THIN] += int(model.bytes_per_s < inf)
            self._later(copy, transmit, message)
        return True

    def arrive(self, message: PeerMessage, deliver: Action) -> None:
        """Call `deliver` with a received message, either immediately, later, or never."""
        if any(hold.takes(message, deliver) for hold in self.holds.values()):
            return
        link = (message.src, message.dst)
        until = self._clogs.get(link, -inf)
        if until > time.monotonic():
            self.effect_count[link, link_model.CLOG] += 1
            if link not in self._clogged:
                asyncio.get_running_loop().call_later(until - time.monotonic(), self._retry_clogged, link)
            self._clogged.setdefault(link, []).append((message, deliver))
        elif self._passes(message, message.src, deliver):
            deliver(message)

    def silences(self, peer: str) -> bool:
        """Return whether all traffic from this peer is blocked, including "connection refused" errors."""
        return peer in self.blocked or any(link[0] == peer for link in self.cuts)

    def release(self, name: str, verb: str, numbers: Iterable[int]) -> None:
        """Deliver, drop, or duplicate messages in a hold, depending on `verb`. Unknown numbers are ignored."""
        hold = self.holds[name]
        for number in [number for number in numbers if number in hold.held]:
            _, message, deliver = hold.held[number] if verb == "duplicate" else hold.held.pop(number)
            if verb == "drop":
                self._lose(message, link_model.DROPPED)
            else:
                _run_action(deliver, message)

    def _retry_clogged(self, link: Link) -> None:
        """Let a link's clogged messages arrive again. They keep waiting if the clog hasn't ended."""
        for message, deliver in self._clogged.pop(link, ()):
            with suppress(ProtocolViolation):  # See `_run_action`.
                self.arrive(message, deliver)

    def _passes(self, message: PeerMessage, peer: str, action: Action) -> bool:
        """Return whether the message's link works. If it does, first call `action` with a roster that a cut dropped."""
        link = (message.src, message.dst)
        blocked = peer in self.blocked
        if blocked or link in self.cuts:
            self.dropped += 1
            self._lose(message, link_model.BLOCKED if blocked else link_model.CUT)
            if isinstance(message, MemberInfo):
                self._cut_rosters[link, peer] = message, action
            return False
        if self._cut_rosters and (link, peer) in self._cut_rosters:
            roster, dropped_action = self._cut_rosters.pop((link, peer))
            if dropped_action == action:  # A simulated host keeps its faults when its process restarts.
                action(roster)
        return True

    def _lose(self, message: PeerMessage, reason: LossReason) -> None:
        self.effect_count[(message.src, message.dst), reason] += 1
        self._notify(DROP, (message, reason))

    def _notify(self, kind: str, subject: object) -> None:
        if self.observer is not None:
            self.observer(kind, subject)

    def _later(self, when: float, action: Action, message: PeerMessage) -> None:
        asyncio.get_running_loop().call_later(when - time.monotonic(), _run_action, action, message)


def _run_action(action: Action, message: PeerMessage) -> None:
    """Run `action`, ignoring any ProtocolViolation because it can no longer be reported to the message's connection."""
    with suppress(ProtocolViolation):
        action(message)
