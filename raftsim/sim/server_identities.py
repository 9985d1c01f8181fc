"""Assign names, IDs, and addresses to simulated servers, in the same formats that live servers use."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from random import Random
from uuid import UUID

from raftsim.raft.log import INCARNATIONS
from raftsim.server.peer_messages import PEER_PROTOCOL, PeerInfo, emulation_problem

FIRST_PORT = 4647
MOVED_PORT = 14647
PORT_STEP = 10


@dataclass(frozen=True, slots=True)
class Identity:
    """A server's ID and address, taken from a real cluster. Empty fields are generated as usual."""

    id: str = ""
    address: str = ""


def first_incarnation(id: str) -> int:
    """Return the incarnation of an initial server's first disk.

    It doesn't depend on the seed, so that `raftsim diff` shows where the behavior of two runs first differs.
    """
    return Random(f"first disk/{id}").randrange(1, INCARNATIONS)


class Members:
    """The identities of all servers, including those added later.

    `infos` is keyed by name, and `names` by ID. `identities` maps server names to predefined IDs and addresses.
    """

    def __init__(
        self,
        seed: int,
        raft_protocol: int,
        peer_protocol: int = PEER_PROTOCOL,
        identities: Mapping[str, Identity] | None = None,
    ) -> None:
        self.infos: dict[str, PeerInfo] = {}
        self.names: dict[str, str] = {}
        self._rng = Random(f"{seed}/ids")
        self._incarnations = Random(f"{seed}/incarnations")
        self._raft_protocol = raft_protocol
        self._peer_protocol = _supported(peer_protocol)
        self._moves = 0
        self._identities = identities or {}

    def add(self, name: str, raft_protocol: int | None = None) -> PeerInfo:
        """Create a server's identity. The ID is the address in Raft protocol 2, or a seeded UUID in protocol 3."""
        if name in self.infos:
            raise ValueError(f"server {name} already exists")
        identity = self._identities.get(name, Identity())
        address = identity.address or self._free_address()
        protocol = raft_protocol or self._raft_protocol
        id = address
        if protocol == 3:
            id = identity.id or str(UUID(int=self._rng.getrandbits(128), version=4))
        info = self.infos[name] = PeerInfo(id, f"{name}.global", address, protocol, peer_protocol=self._peer_protocol)
        self.names[id] = name
        return info

    def _free_address(self) -> str:
        """Return the next unused address."""
        taken = {info.address for info in self.infos.values()}
        taken |= {identity.address for identity in self._identities.values()}
        ports = range(FIRST_PORT + PORT_STEP * len(self.infos), MOVED_PORT, PORT_STEP)
        addresses = (f"127.0.0.1:{port}" for port in ports)
        return next(address for address in addresses if address not in taken)

    def move(self, name: str, address: str = "") -> PeerInfo:
        """Change a server's address but keep its ID. By default, a new address is generated.

        Raises ValueError in Raft protocol 2, where the ID is the address.
        """
        info = self.infos[name]
        if info.raft_protocol == 2:
            raise ValueError("can't change a server's address with raft_protocol 2, because the address is its ID")
        if not address:
            self._moves += 1
            address = f"127.0.0.1:{MOVED_PORT + self._moves}"
        moved = self.infos[name] = replace(info, address=address)
        return moved

    def set_peer_protocol(self, name: str, peer_protocol: int) -> PeerInfo:
        """Set the peer protocol version that a server advertises from now on."""
        info = self.infos[name] = replace(self.infos[name], peer_protocol=_supported(peer_protocol))
        return info

    def new_incarnation(self) -> int:
        """Generate the incarnation number for a new, empty disk."""
        return self._incarnations.randrange(1, INCARNATIONS)


def _supported(peer_protocol: int) -> int:
    if problem := emulation_problem(peer_protocol):
        raise ValueError(problem)
    return peer_protocol
