"""Types for the body of GET /v1/operator/raft/configuration, shared by its handler and its clients."""

from typing import TypedDict


class RaftServer(TypedDict):
    Address: str
    ID: str
    Leader: bool
    Node: str
    RaftProtocol: str | int  # a number only with Raft protocol 2
    Voter: bool


class RaftConfiguration(TypedDict):
    Index: int
    Servers: list[RaftServer] | None  # None if there are no servers, as in Nomad
