"""Parse Raft configurations and autopilot reports in the JSON formats of Nomad, Consul, and Vault.

The products use the same keys but spell them differently, such as `LastContact` and `last_contact`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from raftsim.agent.config_values import parse_duration
from raftsim.network.addresses import is_address
from raftsim.products.log_lag import parse_index
from raftsim.products.observed_cluster import UNKNOWN, Observed, Server, Unreadable
from raftsim.products.output_reader import OutputReader, Record, readers
from raftsim.products.registry import FALLBACK, load

_UP_BY_STATUS: Final = {"alive": True, "leaving": False, "failed": False, "left": False, "none": False}
_VOTER_BY_ROLE: Final = {"leader": True, "voter": True, "non-voter": False, "staging": False, "none": False}


def read_servers(document: Any) -> Observed | None:
    """Return the servers in a configuration or an autopilot report, or None for any other JSON. Raises Unreadable."""
    if not isinstance(document, Mapping):
        return None
    parts = normalize_keys(document)
    while "servers" not in parts:  # Vault wraps its responses: {"data": {"config": {"servers": []}}}
        inner = parts.get("data", parts.get("config"))
        if not isinstance(inner, Mapping):
            return None
        parts = normalize_keys(inner)
    listed = parts["servers"]
    items = list(listed.values()) if isinstance(listed, Mapping) else listed
    if not items and "failuretolerance" in parts:
        raise Unreadable("lists no servers. Autopilot's report is empty right after an election, so save it again")
    if not isinstance(items, list) or not items:
        raise Unreadable("lists no servers")
    records = [_record(item, number) for number, item in enumerate(items, 1)]
    writer = _writer_of(records)
    reader: OutputReader = writer or load(FALLBACK.key, "output").READER
    newest_term = max(map(_last_term, records))
    servers = tuple(_server(record, reader, newest_term) for record in records)
    _require_listed_members(parts, servers)
    return Observed(reader.facts.title, servers, product_assumed=writer is None)


def read_peer_addresses(document: Any) -> Observed | None:
    """Return the servers in a response from /v1/status/peers, or None for any other JSON. It omits the non-voters."""
    if not isinstance(document, list) or not document:
        return None
    if not all(isinstance(peer, str) and is_address(peer) for peer in document):
        return None
    writer = _writer_of([{"id": peer, "address": peer} for peer in document])
    servers = tuple(Server(peer, address=peer, has_real_id=False) for peer in document)
    product = writer.facts if writer else FALLBACK
    return Observed(product.title, servers, lists_members=False, product_assumed=writer is None)


def normalize_keys(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy whose keys are lowercase and have no underscores."""
    return {str(key).lower().replace("_", ""): value for key, value in document.items()}


def _record(item: Any, number: int) -> Record:
    record = normalize_keys(item) if isinstance(item, Mapping) else {}
    id = record.get("id") or record.get("nodeid")
    if not id or not isinstance(id, str):
        raise Unreadable(f"has no ID for server {number}")
    return record | {"id": id}


def _require_listed_members(parts: Mapping[str, Any], servers: Sequence[Server]) -> None:
    """Raise Unreadable if an autopilot report lists the ID of a member that it doesn't describe."""
    described = {server.id for server in servers}
    for key in ("voters", "nonvoters", "readreplicas"):
        ids = parts.get(key)
        for id in map(str, ids if isinstance(ids, list) else ()):
            if id not in described:
                raise Unreadable(f"is incomplete: it lists the member {id[:80]!r} but doesn't describe it")


def _writer_of(records: Sequence[Record]) -> OutputReader | None:
    """Return the reader of the product that these servers appear to come from."""
    return next((reader for reader in readers() if any(map(reader.wrote_server, records))), None)


def _server(record: Record, reader: OutputReader, newest_term: int) -> Server:
    role = str(record.get("status", ""))
    name = str(record.get("node") or record.get("name") or record.get("nodeid") or "")
    leader = _flag(record, "leader", role == "leader" if role else None)
    server = Server(
        record["id"],
        name="" if name == UNKNOWN else name,
        address=str(record.get("address") or ""),
        voter=_is_voter(record, role),
        leader=leader,
        up=False if name == UNKNOWN and not leader else _is_up(record, reader),
        zone=str(record.get("redundancyzone") or ""),
        version=str(record.get("version") or ""),
        last_contact=str(record.get("lastcontact") or ""),
        healthy=_flag(record, "healthy", None),
        log_index=parse_index(record.get("lastindex")) or None,  # 0 means that autopilot hasn't queried it yet
    )
    if leader or not server.up or server.healthy is not False:
        return server
    # A new leader calls every follower unhealthy until its first heartbeat, whether or not it's running.
    if _has_no_log(record):
        return replace(server, up=None, healthy=None)
    # It's also unhealthy until it has an entry from the new term. One report can't tell that from a stalled disk.
    if 0 < _last_term(record) < newest_term:
        return replace(server, healthy=None, lacks_new_term=True)
    return server


def _is_voter(record: Record, role: str) -> bool | None:
    """Return whether the server is a voter, or None if the record doesn't say.

    Autopilot's state lags behind the Raft configuration, so a server that awaits promotion may already have its vote.
    """
    awaits_promotion = role == "non-voter" and record.get("nodetype") == "voter" and record.get("healthy") is True
    return _flag(record, "voter", None if awaits_promotion else _VOTER_BY_ROLE.get(role))


def _is_up(record: Record, reader: OutputReader) -> bool | None:
    """Return whether the server is up, or None if the record doesn't say.

    A dead server's status stays "alive" for a while: a minute in raftsim, and a day in Vault. A stale last contact
    reveals the failure sooner.
    """
    may_be_unhealthy = record.get("healthy", True) is not True  # Truncated YAML can have any value here.
    if may_be_unhealthy and _is_silent(record, reader):
        return False
    return _UP_BY_STATUS.get(str(record.get("serfstatus", record.get("nodestatus"))))


def _is_silent(record: Record, reader: OutputReader) -> bool:
    contact = str(record.get("lastcontact") or "0")
    if contact.startswith("-"):
        return True
    try:
        silence_s = parse_duration(contact)
    except ValueError:
        silence_s = 0
    # A server that has just joined also has no log, but it reports when it last heard from the leader.
    never_responded = not silence_s and _has_no_log(record) and not reader.reports_empty_logs
    return never_responded or silence_s > reader.silence_s


def _last_term(record: Record) -> int:
    return parse_index(record.get("lastterm")) or 0


def _has_no_log(record: Record) -> bool:
    return record.get("lastterm") == record.get("lastindex") == 0


def _flag(record: Record, key: str, default: bool | None) -> bool | None:
    value = record.get(key)
    return value if isinstance(value, bool) else default
