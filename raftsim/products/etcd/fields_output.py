"""Convert the `fields` format of etcdctl to the documents that its `json` format has."""

import re
from typing import Any, Final

from raftsim.products.line_cursor import LineCursor
from raftsim.products.terminal_text import Line

Fields = dict[str, list[str]]  # the values of each key, because some keys repeat

_FIELD: Final = re.compile(r'"(?P<key>\w++)" :\s*+(?P<value>"(?:[^"\\]|\\.)*+"|\[.*\]|[^"\[].*|)')
_HEADER_KEYS: Final = ("ClusterID", "MemberID", "Revision", "RaftTerm")
_TRAILING_KEYS: Final = ("DowngradeTargetVersion", "DowngradeEnabled")  # follow a status, after its endpoint
_REQUIRED_KEYS: Final = {  # each kind of record is complete once it has all of these keys
    "member": ("ID", "Name", "PeerURL", "IsLearner"),
    "status": ("MemberID", "Version", "Leader", "Errors", "Endpoint"),
    "health": ("Endpoint", "Health", "Error"),
    "alarm": ("MemberID", "AlarmType"),
}
_SINGLE_KEYS: Final = ("ID", "Name", "Version", "Endpoint", "Health")
_ID: Final = re.compile(r"[0-9a-f]{1,20}")
_VALID_VALUES: Final = {
    **dict.fromkeys(("ID", "MemberID", "ClusterID"), _ID),
    **dict.fromkeys(("IsLearner", "Health"), re.compile(r"true|false")),
    "Leader": re.compile(r"[0-9]{1,20}"),
}


def take_fields(lines: LineCursor) -> Any:
    """Consume one output. Return the equivalent JSON document, or None for other formats. Raises Unreadable."""
    if not lines.peek().fullmatch(_FIELD):
        return None
    kind, records = _take_records(lines)
    # With --hex, IDs are hexadecimal but have no prefix.
    ids = [id for record in records for key in ("ClusterID", "MemberID", "ID") for id in record.get(key, ())]
    base = 10 if all(id.isdecimal() for id in ids) else 16
    if kind == "member":
        return {"header": _header(records[0], base), "members": [_member(record, base) for record in records]}
    if kind == "status":
        return [_status(record, base) for record in records]
    if kind == "health":
        return [_health(record) for record in records]
    return {"alarms": [{"alarm": record["AlarmType"][0]} for record in records]}


def _take_records(lines: LineCursor) -> tuple[str, list[Fields]]:
    """Consume the records of one output, and return them with their kind."""
    kind = ""
    records: list[Fields] = []
    record: Fields = {}
    start: Line = lines.peek()
    while (field := lines.peek().fullmatch(_FIELD)) and (record or _continues(kind, field["key"])):
        line = lines.take()
        key, value = field["key"], field["value"]
        if key in _TRAILING_KEYS:
            continue
        start = start if record else line
        is_repeated = key in _SINGLE_KEYS and key in record
        if is_repeated or (key in _VALID_VALUES and not _VALID_VALUES[key].fullmatch(value)):
            raise line.error()
        record.setdefault(key, []).append(value.removeprefix('"').removesuffix('"'))
        for complete_kind, keys in _REQUIRED_KEYS.items():
            if all(required in record for required in keys):
                if kind not in ("", complete_kind):
                    raise start.error("starts another output. Separate the outputs with their command lines")
                kind = complete_kind
                records.append(record)
                record = {}
    if any(key not in _HEADER_KEYS for key in record) or (record and records):
        raise start.error("starts an incomplete record")
    return kind, records


def _continues(kind: str, key: str) -> bool:
    """Return whether a key can start another record of this kind. Only statuses repeat the header."""
    first_keys = {"member": ("ID",), "status": ("ClusterID", *_TRAILING_KEYS), "health": ("Endpoint",)}
    return not kind or key in first_keys.get(kind, ("MemberID",))


def _header(record: Fields, base: int) -> dict[str, int]:
    keys = {"ClusterID": "cluster_id", "MemberID": "member_id"}
    return {json_key: int(record[key][-1], base) for key, json_key in keys.items() if key in record}


def _member(record: Fields, base: int) -> dict[str, Any]:
    return {
        "ID": int(record["ID"][0], base),
        "name": record["Name"][0],
        "peerURLs": record["PeerURL"],
        "clientURLs": record.get("ClientURL", []),
        "isLearner": record["IsLearner"] == ["true"],
    }


def _status(record: Fields, base: int) -> dict[str, Any]:
    status = {
        "header": _header(record, base),
        "version": record["Version"][0],
        "leader": int(record["Leader"][0]),  # decimal, even with --hex
        "isLearner": record.get("IsLearner") == ["true"],
        "raftIndex": record.get("RaftIndex", [""])[0],
        "raftAppliedIndex": record.get("RaftAppliedIndex", [""])[0],
        "errors": record["Errors"],
    }
    return {"Endpoint": record["Endpoint"][0], "Status": status}


def _health(record: Fields) -> dict[str, Any]:
    return {"endpoint": record["Endpoint"][0], "health": record["Health"] == ["true"], "error": record["Error"][0]}
