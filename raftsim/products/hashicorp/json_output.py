"""Parse JSON from Nomad, Consul, and Vault, including Raft configurations, autopilot reports, and gossip members.

The products use the same keys but spell them differently, such as `LastContact` and `last_contact`.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from raftsim.agent.config_values import parse_duration
from raftsim.products.observed_cluster import UNKNOWN, Observed, Server, Unreadable
from raftsim.products.output_reader import KNOWN, OutputReader, Record, readers
from raftsim.products.registry import FALLBACK, load

_DOWN: Final = ("failed", "left", "none")
_SERF: Final = ("none", "alive", "leaving", "left", "failed")  # indexed by Consul's numeric status
_VOTING_STATUSES: Final = ("leader", "voter")


def read_api_response(document: Any) -> Observed:
    """Parse a response in any of the supported formats. Raises Unreadable."""
    output = read_gossip(document) or read_servers(document)
    if output is None:
        raise Unreadable(KNOWN)
    return output


def read_servers(document: Any) -> Observed | None:
    """Parse a Raft configuration or an autopilot report, or return None for other documents. Raises Unreadable."""
    if not isinstance(document, Mapping):
        return None
    parts = _normalize_keys(document)
    while "servers" not in parts:  # Vault wraps its responses: {"data": {"config": {"servers": []}}}
        inner = parts.get("data", parts.get("config"))
        if not isinstance(inner, Mapping):
            return None
        parts = _normalize_keys(inner)
    listed = parts["servers"]
    items = list(listed.values()) if isinstance(listed, Mapping) else listed
    if not isinstance(items, list) or not items:
        raise Unreadable("lists no servers")
    records = [_record(item, number) for number, item in enumerate(items, 1)]
    return Observed(_writer_of(records).facts.title, tuple(map(_server_of_record, records)))


def read_gossip(document: Any) -> Observed | None:
    """Parse the servers in a Nomad or Consul /v1/agent/members response, or return None for other documents.

    That endpoint works even without a leader.
    """
    if isinstance(document, Mapping):  # Nomad wraps the list in an object.
        members = document.get("Members")
    elif isinstance(document, list) and all(isinstance(item, Mapping) for item in document):
        members = document
    else:
        return None
    records = [_normalize_keys(item) for item in members] if isinstance(members, list) else []
    if not records or not all("tags" in record and "status" in record for record in records):
        return None
    servers = [_parse_gossip_member(record, _normalize_keys(record["tags"] or {})) for record in records]
    writers = (reader.facts for reader in readers() if any(map(reader.wrote_gossip_member, records)))
    return Observed(
        next(writers, FALLBACK).title, tuple(server for server in servers if server.id), lists_members=False
    )


def _parse_gossip_member(record: Record, tags: dict[str, Any]) -> Server:
    """Parse a gossip member. An agent without a Raft port isn't a server, so it gets an empty ID."""
    status = record["status"]
    if isinstance(status, int):
        status = _SERF[status] if 0 <= status < len(_SERF) else ""
    address = f"{tags.get('rpcaddr') or record.get('addr')}:{tags['port']}" if tags.get("port") else ""
    is_server = bool(address) and tags.get("role") != "node"
    return Server(
        str(tags.get("id") or address) if is_server else "",
        name=str(record.get("name") or ""),
        address=address,
        up=status not in _DOWN,
        version=str(tags.get("build") or "").partition(":")[0],
    )


def _normalize_keys(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return the document with its keys lowercased and their underscores removed."""
    return {str(key).lower().replace("_", ""): value for key, value in document.items()}


def _record(item: Any, number: int) -> Record:
    record = _normalize_keys(item) if isinstance(item, Mapping) else {}
    if not any(record.get(key) for key in ("id", "nodeid")):
        raise Unreadable(f"has no id for server {number}")
    return record


def _writer_of(records: Sequence[Record]) -> OutputReader:
    """Return the reader for the product that these records appear to come from."""
    for reader in readers():
        if any(map(reader.wrote_server, records)):
            return reader
    fallback: OutputReader = load(FALLBACK.key, "output").READER
    return fallback


def _server_of_record(record: Record) -> Server:
    id = str(record.get("id") or record["nodeid"])
    status = str(record.get("status", ""))  # autopilot's status: leader, voter, or another role
    name = str(record.get("node") or record.get("name") or record.get("nodeid") or "")
    leader = _flag(record, "leader", status == "leader" if status else None)
    return Server(
        id,
        name="" if name == UNKNOWN else name,
        address=str(record.get("address", "")),
        voter=_flag(record, "voter", status in _VOTING_STATUSES if status else None),
        leader=leader,
        up=False if name == UNKNOWN and not leader else _is_up(record),
        zone=str(record.get("redundancyzone") or ""),
        version=str(record.get("version") or ""),
        last_contact=str(record.get("lastcontact") or ""),
        alarm="the autopilot calls it unhealthy" if record.get("healthy") is False else "",
    )


def _is_up(record: Record) -> bool | None:
    """Return whether the server is up, or None if the record doesn't say.

    A dead server's status stays "alive" for a while: a minute in raftsim, and a day in Vault. A stale last contact
    reveals the failure sooner. An unhealthy server with a recent last contact is up, but its log is behind.
    """
    status = record.get("serfstatus", record.get("nodestatus"))
    if status in _DOWN or (record.get("healthy") is False and _is_silent(record)):
        return False
    return None if status is None else True


def _is_silent(record: Record) -> bool:
    contact = str(record.get("lastcontact") or "0")
    has_no_log = record.get("lastterm") == record.get("lastindex") == 0
    writer = _writer_of([record])
    # It has never responded to the leader.
    if contact.startswith("-") or (has_no_log and not writer.reports_empty_logs):
        return True
    try:
        return parse_duration(contact) > writer.silence_s
    except ValueError:
        return False


def _flag(record: Record, key: str, default: bool | None) -> bool | None:
    value = record.get(key)
    return value if isinstance(value, bool) else default
