"""Parse the responses that list a cluster's Raft members. As in Nomad's client, a missing key gets its zero value."""

from raftsim.api_client.client import record, records
from raftsim.http.raft_configuration import RaftServer
from raftsim.server.result_types import Member


def parse_servers(document: object) -> list[RaftServer]:
    """Return the servers in the body of GET /v1/operator/raft/configuration. Raises ApiError."""
    return [
        RaftServer(
            Address=str(server.get("Address", "")),
            ID=str(server.get("ID", "")),
            Leader=bool(server.get("Leader")),
            Node=str(server.get("Node", "")),
            RaftProtocol=str(server.get("RaftProtocol", "")),
            Voter=bool(server.get("Voter")),
        )
        for server in records(record(document).get("Servers"))
    ]


def parse_members(document: object) -> list[Member]:
    """Return the servers in the body of GET /v1/raftsim/members. Raises ApiError."""
    return [
        Member(
            id=str(server.get("id", "")),
            address=str(server.get("address", "")),
            name=str(server["name"]) if server.get("name") else None,
            raft_protocol=server.get("raft_protocol"),
            leader=bool(server.get("leader")),
            voter=bool(server.get("voter")),
            returning=bool(server.get("returning")),
        )
        for server in records(record(document).get("servers"))
    ]
