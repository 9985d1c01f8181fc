"""Parse `member list`, `endpoint status`, `endpoint health`, and `alarm list` from etcdctl, in all text formats."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from typing import Any, Final

from raftsim.products.etcd.facts import FACTS
from raftsim.products.etcd.fields_output import take_fields
from raftsim.products.etcd.table_output import take_rows
from raftsim.products.line_cursor import LineCursor
from raftsim.products.log_lag import parse_index
from raftsim.products.observed_cluster import Observed, Server, Unreadable, host_and_port
from raftsim.products.output_reader import OutputReader
from raftsim.products.terminal_text import Line

_NO_LEADER_ID: Final = "0"
_NO_LEADER_ERROR: Final = "etcdserver: no leader"
_MAX_ID: Final = 2**64 - 1
_MAX_EXACT_FLOAT: Final = 2**53
_ALARM_NAMES: Final = {"1": "NOSPACE", "2": "CORRUPT", "NOSPACE": "NOSPACE", "CORRUPT": "CORRUPT"}
_ALARM: Final = re.compile(r"NOSPACE|CORRUPT")
_QUOTA_ERROR: Final = re.compile(r"Error: .*database space exceeded")
_ALARM_LINE: Final = re.compile(r"(?:memberID:\d++\s++)?alarm:(?P<alarm>NOSPACE|CORRUPT)")
_HEALTH_LINE: Final = re.compile(
    r"(?P<endpoint>\S++) is (?:healthy: successfully committed proposal: took = \S++|unhealthy: (?P<error>.+))"
)
_FAILED_STATUS_LINE: Final = re.compile(r"Failed to get the status of endpoint (?P<endpoint>\S++) \((?P<error>.*)\)")
# Only a running member returns these errors.
_REJECTION: Final = re.compile(
    r"Active Alarm|not supported for learner|permission denied|user name is empty|authentication failed|auth token"
)


class EtcdReader(OutputReader):
    facts = FACTS

    def read_lines(self, lines: LineCursor) -> Observed | None:
        for take in (take_rows, take_fields):
            document = take(lines)
            if document is not None:
                return self.read_document(document) if document else _read_alarms([])
        return None

    def read_message(self, line: Line) -> Observed | None:
        if alarm := line.fullmatch(_ALARM_LINE):
            return _read_alarms([alarm.groupdict()])
        if line.fullmatch(_QUOTA_ERROR):
            return _read_alarms([{"alarm": "NOSPACE"}])
        if health := line.fullmatch(_HEALTH_LINE) or line.fullmatch(_FAILED_STATUS_LINE):
            return _read_health([health.groupdict() | {"health": not health["error"]}])
        return None

    def read_document(self, document: Any) -> Observed | None:
        if isinstance(document, Mapping):
            if "members" in document:
                return _read_members(document)
            is_alarm_list = set(document) <= {"header", "alarms"}  # an empty list is omitted
            return _read_alarms(document.get("alarms", [])) if is_alarm_list else None
        if not isinstance(document, list) or not document or not all(isinstance(item, Mapping) for item in document):
            return None
        if "Status" in document[0]:
            return _read_statuses(document)
        return _read_health(document) if "health" in document[0] else None


READER: Final = EtcdReader()


def _read_members(document: Mapping[str, Any]) -> Observed:
    """Read `{"members": [{"ID": 1, "name": "a", "peerURLs": ["http://a:2380"]}]}`."""
    members = document["members"]
    if not isinstance(members, list) or not members:
        raise Unreadable("lists no members")
    header = document.get("header")
    from_gateway = isinstance(header, Mapping) and isinstance(header.get("raft_term"), str)
    base = 10 if from_gateway else 16  # the gateway writes all numbers as decimal strings, and --hex only the IDs
    servers = tuple(_member(member, number, base) for number, member in enumerate(members, 1))
    _require_exact_ids([member["ID"] for member in members])
    has_hex_ids = not from_gateway and isinstance(members[0]["ID"], str)
    if has_hex_ids and not any("isLearner" in member for member in members):  # before 3.7, --hex omits the key
        servers = tuple(replace(server, voter=None) for server in servers)
    return Observed(FACTS.title, servers, cluster_id=_cluster_id(header, base))


def _member(member: Any, number: int, base: int) -> Server:
    if not isinstance(member, Mapping) or "ID" not in member:
        raise Unreadable(f"has no ID for member {number}")
    peer_addresses = _addresses(member.get("peerURLs"))
    name = str(member.get("name") or "")
    return Server(
        _id(member["ID"], base),
        name=name,
        address=peer_addresses[0] if peer_addresses else "",
        voter=_is_voter(member),
        up=None if name else False,  # a member gets its name when it starts for the first time
        endpoints=_addresses(member.get("clientURLs")),
    )


def _read_statuses(items: Sequence[Mapping[str, Any]]) -> Observed:
    """Read `[{"Endpoint": "a:2379", "Status": {"header": {"member_id": 1}, "leader": 1}}]`."""
    statuses: list[Mapping[str, Any]] = []
    for number, item in enumerate(items, 1):
        status = item.get("Status")
        header = status.get("header") if isinstance(status, Mapping) else None
        if not isinstance(status, Mapping) or not isinstance(header, Mapping) or "member_id" not in header:
            raise Unreadable(f"has no status with a member_id for endpoint {number}")
        statuses.append(status)
    cluster_ids = {_cluster_id(status["header"]) for status in statuses} - {""}
    if len(cluster_ids) > 1:
        raise Unreadable("describes servers from different clusters. Run 'raftsim why' to diagnose them")
    leader_ids = {_leader_id(status) for status in statuses}
    knows_leaders = bool(leader_ids - {None, _NO_LEADER_ID}) or None not in leader_ids
    servers = [
        _responder(status, item.get("Endpoint"), knows_leaders=knows_leaders)
        for item, status in zip(items, statuses, strict=True)
    ]
    _require_exact_ids([status["header"]["member_id"] for status in statuses])
    other_leaders = leader_ids - {server.id for server in servers} - {_NO_LEADER_ID}
    servers += (Server(id, voter=True, leader=True) for id in sorted(filter(None, other_leaders)))
    alarms = _alarms_in([error for status in statuses for error in _errors(status)])
    return Observed(FACTS.title, tuple(servers), lists_members=False, alarms=alarms, cluster_id="".join(cluster_ids))


def _responder(status: Mapping[str, Any], endpoint: Any, *, knows_leaders: bool) -> Server:
    id = _id(status["header"]["member_id"])
    leader_id = _leader_id(status)
    committed, applied = parse_index(status.get("raftIndex")), parse_index(status.get("raftAppliedIndex"))
    return Server(
        id,
        voter=_is_voter(status),
        leader=leader_id == id if knows_leaders else None,
        up=True,
        version=str(status.get("version") or ""),
        healthy=False if leader_id == _NO_LEADER_ID else None,
        endpoints=_addresses([endpoint]),
        log_index=committed,
        unapplied=max(committed - applied, 0) if committed and applied else 0,  # before 3.4, there's no applied index
    )


def _leader_id(status: Mapping[str, Any]) -> str | None:
    """Return the ID of the leader that a member reports. A follower's table row doesn't have that ID."""
    if "isLeader" not in status:
        return _id(status.get("leader") or 0)
    if status["isLeader"]:
        return _id(status["header"]["member_id"])
    return _NO_LEADER_ID if _NO_LEADER_ERROR in _errors(status) else None


def _read_health(items: Sequence[Mapping[str, Any]]) -> Observed:
    """Read `[{"endpoint": "a:2379", "health": false, "error": "context deadline exceeded"}]`."""
    servers = []
    for item in items:
        endpoint = host_and_port(item.get("endpoint"))
        responded = item.get("health") is True or bool(_REJECTION.search(str(item.get("error"))))
        servers.append(Server(endpoint, up=responded, has_real_id=False, endpoints=(endpoint,)))
    alarms = _alarms_in([str(item.get("error")) for item in items])
    return Observed(FACTS.title, tuple(servers), lists_members=False, alarms=alarms)


def _read_alarms(items: Any) -> Observed:
    """Read `[{"memberID": 1, "alarm": 1}]`. An alarm on any member makes the whole cluster reject writes."""
    if not isinstance(items, list) or not all(isinstance(item, Mapping) for item in items):
        raise Unreadable("has an invalid list of alarms")
    names = (_ALARM_NAMES.get(str(item.get("alarm")), "UNKNOWN") for item in items)
    return Observed(FACTS.title, (), lists_members=False, alarms=tuple(dict.fromkeys(names)))


def _errors(status: Mapping[str, Any]) -> list[str]:
    errors = status.get("errors")
    return [str(error) for error in errors] if isinstance(errors, list) else []


def _alarms_in(errors: Sequence[str]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(_ALARM.findall(" ".join(errors))))


def _is_voter(member: Mapping[str, Any]) -> bool | None:
    is_learner = member.get("isLearner", False)  # JSON omits false
    return not is_learner if isinstance(is_learner, bool) else None


def _addresses(urls: Any) -> tuple[str, ...]:
    return tuple(filter(None, map(host_and_port, urls))) if isinstance(urls, list) else ()


def _cluster_id(header: Any, base: int = 16) -> str:
    return _id(header["cluster_id"], base) if isinstance(header, Mapping) and "cluster_id" in header else ""


def _id(value: Any, base: int = 16) -> str:
    """Return an ID in hexadecimal, as etcdctl's commands expect it. `base` applies if the value is a string."""
    try:
        number = int(value, base) if isinstance(value, str) else value
    except ValueError:
        number = None
    if type(number) is not int or not 0 <= number <= _MAX_ID:
        raise Unreadable(f"has an invalid ID: {str(value)[:40]!r}")
    return f"{number:x}"


def _require_exact_ids(ids: Sequence[Any]) -> None:
    """Raise Unreadable if all large IDs look like they were rounded to floating point, as jq 1.6 and browsers do."""
    large_ids = [id for id in ids if isinstance(id, int) and id > _MAX_EXACT_FLOAT]
    if large_ids and all(id % 10 == 0 and Decimal(repr(float(id))) == id for id in large_ids):
        raise Unreadable(f"has rounded IDs, such as {large_ids[0]}. Save the output without piping it through jq")
