"""Parse the text that `operator autopilot health` prints in Nomad, and `autopilot state` prints in Consul and Vault.

Indentation is ignored, because it's often lost when the text is pasted.
"""

import re
from typing import Any, Final

from raftsim.products.hashicorp.json_output import read_servers
from raftsim.products.line_cursor import LineCursor
from raftsim.products.observed_cluster import Observed
from raftsim.products.terminal_text import is_command

_FIRST_LINE: Final = re.compile(r"Healthy:\s++(?:true|false)")
_FIELD: Final = re.compile(r"(?P<key>[A-Z][A-Za-z -]*+):\s*+(?P<value>.*)")
_ID: Final = re.compile(r"\S*[^\s:]")
_ZONE_HEADING: Final = re.compile(r"\S+:")
_META: Final = re.compile(r'Meta|".*": ".*"')
_SERVER_FIELD: Final = re.compile(
    r"(?P<key>Name|Address|Version|Status|Node Type|Node Status|Healthy|Last Contact|Last Term|Last Index"
    r"|Redundancy Zone|Upgrade Version|Read Replica):\s*+(?P<value>.*)"
)
_REQUIRED_FIELDS: Final = {
    "Address": re.compile(r"\S++"),
    "Status": re.compile(r"leader|voter|non-voter|staging|none"),
    "NodeStatus": re.compile(r"alive|failed|left|unknown"),
    "Healthy": re.compile(r"true|false"),
    "LastContact": re.compile(r"\S++"),
    "LastTerm": re.compile(r"\d{1,20}"),
    "LastIndex": re.compile(r"\d{1,20}"),
}
_TABLE_HEADER: Final = re.compile(r"ID\s++Name\s++Address\s++SerfStatus\s[A-Za-z\s]*+")
_TABLE_ROW: Final = re.compile(
    r"(?P<ID>\S++)\s++(?P<Name>\S++)\s++(?P<Address>\S++)\s++(?P<SerfStatus>alive|leaving|left|failed|none|unknown)"
    r"\s++(?P<Version>\S++)\s++(?P<Leader>true|false)\s++(?P<Voter>true|false)\s++(?P<Healthy>true|false)"
    r"\s++(?P<LastContact>\S++)\s++(?P<LastTerm>\d{1,20})\s++(?P<LastIndex>\d{1,20})"
    r"\s++[\d-]++ [\d:.]++ [+-]\d{4} \S++"
)
_EMPTY_CELL: Final = "<none>"
_APPENDIX: Final = re.compile(r"Upgrade(?: Info)?:|Redundancy ?Zones:.*|ReadReplicas:.*")
_MEMBER_LISTS: Final = {"Voters": "Voters", "Non Voters": "NonVoters", "Read Replicas": "ReadReplicas"}


def take_autopilot_report(lines: LineCursor) -> Observed | None:
    """Consume the report, or return None if the current line doesn't start one. Raises Unreadable."""
    first = lines.peek()
    if not first.fullmatch(_FIRST_LINE):
        return None
    report: dict[str, Any] = {key: [] for key in _MEMBER_LISTS.values()}
    listed_ids: list[str] = []
    while not _starts_servers(lines):
        line = lines.peek()
        if field := line.fullmatch(_FIELD):
            listed_ids = report[_MEMBER_LISTS[field["key"]]] if field["key"] in _MEMBER_LISTS else []
        elif line.fullmatch(_ID):
            listed_ids.append(line.text)
        elif not line.fullmatch(_ZONE_HEADING):
            raise line.error() if lines else first.error("starts a truncated autopilot report")
        lines.take()
    lines.take()
    report["Servers"] = _take_table(lines) if lines.peek().fullmatch(_TABLE_HEADER) else _take_sections(lines)
    if lines.peek().fullmatch(_APPENDIX):
        _skip_appendix(lines)
    return read_servers(report)


def _starts_servers(lines: LineCursor) -> bool:
    """Return whether the list of servers starts here. Each redundancy zone has a list with the same heading."""
    has_details = lines.peek(1).fullmatch(_TABLE_HEADER) or lines.peek(2).text.startswith("Name:")
    return lines.peek().text == "Servers:" and bool(has_details)


def _take_table(lines: LineCursor) -> list[dict[str, Any]]:
    lines.take()
    return [_typed(row.groupdict()) for _, row in lines.take_matching(_TABLE_ROW)]


def _take_sections(lines: LineCursor) -> list[dict[str, Any]]:
    servers = []
    while lines.peek().fullmatch(_ID) and lines.peek(1).text.startswith("Name:"):
        heading = lines.take()
        fields = {"ID": heading.text}
        while (field := lines.peek().fullmatch(_SERVER_FIELD)) and field["key"].replace(" ", "") not in fields:
            fields[field["key"].replace(" ", "")] = field["value"]
            lines.take()
        while lines.peek().fullmatch(_META):
            lines.take()
        if not all(pattern.fullmatch(fields.get(key, "")) for key, pattern in _REQUIRED_FIELDS.items()):
            raise heading.error("starts an incomplete description of a server")
        servers.append(_typed(fields))
    return servers


def _skip_appendix(lines: LineCursor) -> None:
    """Skip the sections about upgrades and zones, which only repeat the IDs of the servers."""
    while not lines.peek().fullmatch(_FIRST_LINE) and not is_command(lines.peek().text):
        if not any(lines.peek().fullmatch(pattern) for pattern in (_FIELD, _ID, _ZONE_HEADING)):
            return
        lines.take()


def _typed(fields: dict[str, str]) -> dict[str, Any]:
    """Convert a server's fields to the types that they have in JSON."""
    record: dict[str, Any] = {key: "" if value == _EMPTY_CELL else value for key, value in fields.items()}
    record |= {key: fields[key] == "true" for key in ("Leader", "Voter", "Healthy") if key in fields}
    return record | {key: int(fields[key]) for key in ("LastTerm", "LastIndex")}
