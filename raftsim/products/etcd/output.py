"""Parse `etcdctl member list` and `etcdctl endpoint status` output, as text or JSON, and their gateway equivalents."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from raftsim.products.etcd.facts import FACTS
from raftsim.products.observed_cluster import Observed, ReportedLeader, Server, Unreadable
from raftsim.products.output_reader import OutputReader, matching_rows

_NO_LEADER_ID: Final = "0"
_LEADERLESS: Final = "etcdserver: no leader"  # not an alarm, because the `leader` field also reports it


_ID: Final = r"(?P<id>[0-9a-f]{1,16})"
_SEP: Final = r"(?:, | *\| *)"  # separates the values in a line or the cells in a table
_FLAG: Final = r"(?:true|false)"
_MEMBER: Final = re.compile(
    rf"(?:\| *)?{_ID}{_SEP}(?P<status>started|unstarted){_SEP}(?P<name>[^|]*?){_SEP}(?P<peers>[^|, ]*)"
    rf"{_SEP}(?P<clients>[^| ]*?)(?:{_SEP}(?P<learner>{_FLAG}))?(?: *\|)?"
)
_STATUS: Final = re.compile(
    rf"(?:\| *)?(?P<endpoint>[^|, ]+){_SEP}{_ID}{_SEP}(?P<version>\d[^|, ]*){_SEP}.*?(?P<leader>{_FLAG})"
    rf"(?:{_SEP}(?P<learner>{_FLAG}))?{_SEP}(?P<term>\d+){_SEP}(?P<index>\d+)(?P<rest>.*)"
)
_ALARM: Final = re.compile(r"memberID:\d+ alarm:\w+")


class EtcdReader(OutputReader):
    facts = FACTS

    def read_text(self, text: str) -> Observed | None:
        if rows := matching_rows(_MEMBER, text):
            return _read_member_rows(rows)
        if rows := matching_rows(_STATUS, text):
            return _read_status_rows(rows)
        return None

    def read_document(self, document: Any) -> Observed | None:
        if isinstance(document, Mapping):
            return read_members(document) if "members" in document else None
        if isinstance(document, list) and document and all(isinstance(item, Mapping) for item in document):
            return read_statuses(document) if "Status" in document[0] else None
        return None


READER: Final = EtcdReader()


def read_members(document: Mapping[str, Any]) -> Observed:
    """Parse a member list. Raises Unreadable.

    Example: `{"members": [{"ID": 1, "name": "a", "peerURLs": ["http://a:2380"]}]}`
    """
    members = document["members"]
    if not isinstance(members, list) or not members:
        raise Unreadable("lists no members")
    return Observed(FACTS.title, tuple(_member(member, number) for number, member in enumerate(members, 1)))


def _member(member: Any, number: int) -> Server:
    if not isinstance(member, Mapping) or "ID" not in member:
        raise Unreadable(f"has no ID for member {number}")
    urls = member.get("peerURLs")
    name = str(member.get("name", ""))
    return Server(
        _id(member["ID"]),
        name=name,
        address=str(urls[0]).rpartition("/")[2] if isinstance(urls, list) and urls else "",
        voter=not member.get("isLearner", False),
        up=None if name else False,  # A member has no name until it first starts.
    )


def read_statuses(document: list[Any]) -> Observed:
    """Parse a list of endpoint statuses. Raises Unreadable.

    Example: `[{"Endpoint": "a:2379", "Status": {"header": {"member_id": 1}, "leader": 1}}]`
    """
    servers: list[Server] = []
    views: list[ReportedLeader] = []
    for number, item in enumerate(document, 1):
        status = item.get("Status") if isinstance(item, Mapping) else None
        header = status.get("header") if isinstance(status, Mapping) else None
        if not isinstance(status, Mapping) or not isinstance(header, Mapping) or "member_id" not in header:
            raise Unreadable(f"has no status with a member_id for endpoint {number}")
        id = _id(header["member_id"])
        leader = _id(status.get("leader") or 0)
        term = status.get("raftTerm")
        views.append(
            ReportedLeader(id, "" if leader == _NO_LEADER_ID else leader, term if isinstance(term, int) else 0)
        )
        servers.append(
            Server(
                id,
                voter=not status.get("isLearner", False),
                leader=leader == id,
                up=True,
                version=str(status.get("version", "")),
                alarm=_alarm(status.get("errors")),
            )
        )
    known = {server.id for server in servers}
    leaders = {view.leader for view in views} - known - {""}
    # Include any leader that didn't respond or wasn't queried.
    servers += (Server(id, leader=True) for id in sorted(leaders))
    return Observed(FACTS.title, tuple(servers), lists_members=False, views=tuple(views))


def _alarm(errors: Any) -> str:
    if not isinstance(errors, list):
        return ""
    return "; ".join(str(error).strip() for error in errors if error != _LEADERLESS)


def from_gateway(document: Any) -> Any:
    """Convert the gateway's JSON to etcdctl's format. The gateway encodes 64-bit numbers as decimal strings."""
    if isinstance(document, Mapping):
        return {
            key: int(value) if isinstance(value, str) and value.isdecimal() and key != "name" else from_gateway(value)
            for key, value in document.items()
        }
    return [from_gateway(item) for item in document] if isinstance(document, list) else document


def _id(number: Any) -> str:
    """Format a member ID in hexadecimal, as etcdctl does. In JSON, IDs are numbers, or strings with --hex."""
    try:
        return f"{int(number, 16) if isinstance(number, str) else int(number):x}"
    except (TypeError, ValueError, OverflowError):
        raise Unreadable(f"has the id {number!r}, which is no number") from None


def _read_member_rows(rows: list[re.Match[str]]) -> Observed:
    members = [
        {"ID": row["id"], "name": row["name"], "peerURLs": [row["peers"]], "isLearner": row["learner"] == "true"}
        for row in rows
    ]
    return read_members({"members": members})


def _read_status_rows(rows: list[re.Match[str]]) -> Observed:
    """Parse status rows. Each row only says whether its own member is the leader.

    If there's no leader, every row ends with a "no leader" error.
    """
    leader = next((row["id"] for row in rows if row["leader"] == "true"), "")
    leaderless = all("no leader" in row["rest"] for row in rows)
    servers = (
        Server(
            row["id"],
            voter=row["learner"] != "true",
            leader=row["leader"] == "true" if leader or leaderless else None,
            up=True,
            version=row["version"],
            alarm="; ".join(_ALARM.findall(row["rest"])),
        )
        for row in rows
    )
    views = (ReportedLeader(row["id"], leader, int(row["term"])) for row in rows if leader or leaderless)
    return Observed(FACTS.title, tuple(servers), lists_members=False, views=tuple(views))
