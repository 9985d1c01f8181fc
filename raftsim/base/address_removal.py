"""Defines `AddressRemoval`, a fact about a product that the servers of its model act on."""

from enum import IntEnum


class AddressRemoval(IntEnum):
    """What the HTTP API does with a request to remove a peer by its address."""

    WORKS = 0
    NEEDS_PROTOCOL_2 = 1  # With Raft protocol 3, the leader finds the peer, but then fails.
    REJECTED = 2  # The API only takes an ID.
