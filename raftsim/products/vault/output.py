"""Parse `vault status` and `vault operator members`, and recognize Vault in the shared `hashicorp/` formats.

In Vault, a server's ID is also its name.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final

from raftsim.products.embedded_documents import take_yaml
from raftsim.products.hashicorp.json_output import normalize_keys, read_servers
from raftsim.products.hashicorp.peers_table import RULE
from raftsim.products.line_cursor import LineCursor
from raftsim.products.log_lag import parse_index
from raftsim.products.observed_cluster import Observed, Server, Unreadable, host_and_port
from raftsim.products.output_reader import OutputReader, Record
from raftsim.products.terminal_text import Line
from raftsim.products.vault.facts import FACTS

_SEALED_ERROR: Final = "* Vault is sealed"
# The first and last keys of `list-peers`, `autopilot state`, `status`, and `operator members` with -format=yaml
_LAST_YAML_KEY: Final = {"data": "warnings", "FailureTolerance": "Voters", "active_time": "version", "Nodes": "Nodes"}
_STATUS_HEADER: Final = re.compile(r"Key\s++Value")
_STATUS_ROW: Final = re.compile(
    r"(?P<key>Sealed|Initialized|Version|Cluster ID|HA Cluster|HA Mode|Storage Type|Removed From Cluster"
    r"|Raft Applied Index)"
    r"\s++(?P<value>\S++)"
    r"|(?:Seal|Recovery|Total|Threshold|Unseal|Build|Commit|Cluster|HA|Active|Raft|Performance|Last|Warnings)\s.*"
)
_MEMBERS_HEADER: Final = re.compile(r"Host Name\s++API Address\s++Cluster Address\s++Active Node\s[A-Za-z\s]*+")
_MEMBERS_ROW: Final = re.compile(
    r"\S++\s++(?P<api_address>https?://\S++)\s++(?P<cluster_address>https?://\S++)\s++(?P<active>true|false)"
    r"(?:\s++(?P<version>\d++\.\d++\.\S++))?(?:\s++(?!https?://)\S++){0,6}"
)


class VaultReader(OutputReader):
    facts = FACTS
    silence_s = 10.0  # the default last_contact_threshold; Vault sends heartbeats only every few seconds
    reports_empty_logs = True

    def read_lines(self, lines: LineCursor) -> Observed | None:
        first = lines.peek()
        if first.fullmatch(_STATUS_HEADER):
            return _take_status_table(lines)
        if first.fullmatch(_MEMBERS_HEADER):
            return _take_members_table(lines)
        first_key, colon, _ = first.text.partition(":")
        if not colon or first_key not in _LAST_YAML_KEY:
            return None
        document = take_yaml(lines, _LAST_YAML_KEY[first_key])
        output = self.read_document(document) or read_servers(document)
        if output is None:
            raise first.error("starts a YAML document that doesn't describe any servers")
        return output

    def read_message(self, line: Line) -> Observed | None:
        return _read_status({"sealed": True}) if line.text == _SEALED_ERROR else None

    def read_document(self, document: Any) -> Observed | None:
        if not isinstance(document, Mapping):
            return None
        if isinstance(document.get("sealed"), bool):
            return _read_status(document)
        nodes = normalize_keys(document).get("nodes")
        if isinstance(nodes, list) and all(isinstance(node, Mapping) and "cluster_address" in node for node in nodes):
            return _read_members(nodes)
        return None

    def wrote_table(self, titles: Sequence[str], _servers: Sequence[Server]) -> bool:
        return "ID" not in titles

    def wrote_server(self, record: Record) -> bool:
        return "nodeid" in record or ("nodestatus" in record and record.get("name") == record["id"])


READER: Final = VaultReader()


def _take_header(lines: LineCursor) -> Line:
    header = lines.take()
    if lines.peek().fullmatch(RULE):
        lines.take()
    return header


def _take_status_table(lines: LineCursor) -> Observed:
    header = _take_header(lines)
    values = {row["key"]: row["value"] for _, row in lines.take_matching(_STATUS_ROW)}
    if values.get("Sealed") not in ("true", "false"):
        raise header.error("starts a table that doesn't show whether the server is sealed")
    return _read_status(
        {
            "sealed": values["Sealed"] == "true",
            "initialized": values.get("Initialized") != "false",
            "removed_from_cluster": values.get("Removed From Cluster") == "true",
            "version": values.get("Version"),
            "storage_type": values.get("Storage Type"),
            "cluster_id": values.get("Cluster ID"),
            "raft_applied_index": values.get("Raft Applied Index"),
            "is_self": values.get("HA Mode") == "active",
            "leader_cluster_address": values.get("HA Cluster"),
        }
    )


def _read_status(status: Mapping[str, Any]) -> Observed:
    """Read one server's status. Only the active server reveals its own address, so the others have no ID."""
    storage = status.get("storage_type")
    if storage and storage != "raft":
        raise Unreadable(f"describes a server that uses {str(storage)[:40]!r} storage instead of Raft")
    has_cluster = status.get("initialized") is not False and not status.get("removed_from_cluster")
    is_active = status.get("is_self") is True and not status["sealed"]
    address = host_and_port(status.get("leader_cluster_address")) if is_active else ""
    server = Server(
        address,
        address=address,
        leader=True if address else None,
        up=has_cluster,
        version=str(status.get("version") or ""),
        has_real_id=False,
        sealed=status["sealed"] and has_cluster,  # otherwise, unsealing it wouldn't bring it back
        log_index=parse_index(status.get("raft_applied_index")) or None,
    )
    return Observed(FACTS.title, (server,), lists_members=False, cluster_id=str(status.get("cluster_id") or ""))


def _take_members_table(lines: LineCursor) -> Observed:
    _take_header(lines)
    rows = [row for _, row in lines.take_matching(_MEMBERS_ROW)]
    return _read_members([row.groupdict() | {"active_node": row["active"] == "true"} for row in rows])


def _read_members(nodes: Sequence[Mapping[str, Any]]) -> Observed:
    """Read the servers that the active server heard from recently."""
    servers = (
        Server(
            host_and_port(node["cluster_address"]),
            address=host_and_port(node["cluster_address"]),
            leader=node.get("active_node") is True,
            up=True,
            version=str(node.get("version") or ""),
            has_real_id=False,
            endpoints=(host_and_port(node.get("api_address")),),
        )
        for node in nodes
    )
    return Observed(FACTS.title, tuple(servers), lists_members=False, may_list_others=True)
