"""Lose and duplicate whole messages between agents. TCP would hide those faults if they applied to its segments."""

from collections.abc import Callable, Mapping
from random import Random

from raftsim.agent_sim.links import Links
from raftsim.network.link_faults import LinkFaults
from raftsim.server.faults.link_model import LOSS, RELAYED
from raftsim.server.peer_messages import PeerMessage
from raftsim.trace.events import DROP, DUPLICATE


class MessageFaults(LinkFaults):
    """The faults on one server's outgoing messages. `names` maps server IDs to names."""

    def __init__(self, links: Links, names: Mapping[str, str], rng: Random) -> None:
        super().__init__()
        self._links = links
        self._names = names
        self._rng = rng

    def send(self, message: PeerMessage, transmit: Callable[[PeerMessage], bool]) -> bool:
        if type(message) in RELAYED or message.dst not in self._names:
            return transmit(message)
        link = self._names[message.src], self._names[message.dst]
        model = self._links.model(link)
        if model.loss and self._rng.random() < model.loss:
            self._links.effect_counts[link, LOSS] += 1
            self._notify(DROP, (message, LOSS))
            return True
        if model.duplicate and self._rng.random() < model.duplicate:
            self._links.effect_counts[link, DUPLICATE] += 1
            self._notify(DUPLICATE, message)
            transmit(message)
        return transmit(message)

    def arrive(self, message: PeerMessage, deliver: Callable[[PeerMessage], object]) -> None:
        deliver(message)
