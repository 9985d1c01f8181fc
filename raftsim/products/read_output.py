"""Reads the saved output of an operator's tool, and recognizes the tool by the content."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping
from typing import Any, Final

from raftsim.agent.config_values import parse_duration
from raftsim.base.text_files import decode_text
from raftsim.measure.advice_inputs import NoAdvice, measured
from raftsim.network.addresses import is_address
from raftsim.products.observed_cluster import (
    CONSUL,
    ETCD,
    NOMAD,
    RAFTSIM,
    UNKNOWN,
    VAULT,
    Observed,
    Server,
    Unreadable,
    View,
)
from raftsim.server.faults.delays import LongTail

# Reads the JSON of Nomad, Consul and Vault: the Raft configuration, the autopilot's report, and the gossip members.
#
# The three products use the same words and differ in how they write them: `LastContact`, `last_contact`.

CONSUL_PORT: Final = ":8300"
_DOWN: Final = ("failed", "left", "none")
_SERF: Final = ("none", "alive", "leaving", "left", "failed")  # the numbers that Consul writes
_SILENCE_S: Final = 1.0  # after which an unhealthy server of Nomad, Consul or raftsim is taken to be down
_VAULT_SILENCE_S: Final = 10.0  # Vault's default last_contact_threshold: it sends heartbeats every few seconds
_LEADER, _VOTES = "leader", ("leader", "voter")


def read_servers(document: Mapping[str, Any]) -> Observed | None:
    """The servers of a configuration or of an autopilot report; None if the document is neither. Raises Unreadable."""
    parts = _plain(document)
    while "servers" not in parts:  # Vault wraps its answers: {"data": {"config": {"servers": []}}}
        inner = parts.get("data", parts.get("config"))
        if not isinstance(inner, Mapping):
            return None
        parts = _plain(inner)
    listed = parts["servers"]
    items = list(listed.values()) if isinstance(listed, Mapping) else listed
    if not isinstance(items, list) or not items:
        raise Unreadable("lists no servers")
    records = [_record(item, number) for number, item in enumerate(items, 1)]
    return Observed(_product_of_records(records), tuple(map(_server_of_record, records)))


def read_gossip(members: Any) -> Observed | None:
    """The servers in /v1/agent/members of Nomad or Consul, which answers without a leader; None for another list."""
    records = [_plain(item) for item in members] if isinstance(members, list) else []
    if not records or not all("tags" in record and "status" in record for record in records):
        return None
    servers = [_gossiping(record, _plain(record["tags"] or {})) for record in records]
    product = CONSUL if any(isinstance(record["status"], int) for record in records) else NOMAD
    return Observed(product, tuple(server for server in servers if server.id), lists_members=False)


def _gossiping(record: dict[str, Any], tags: dict[str, Any]) -> Server:
    """A member. An agent without a Raft port is no server, and has the id ""."""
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


def _plain(document: Mapping[str, Any]) -> dict[str, Any]:
    """The document with its keys in lower case and without underscores."""
    return {str(key).lower().replace("_", ""): value for key, value in document.items()}


def _record(item: Any, number: int) -> dict[str, Any]:
    record = _plain(item) if isinstance(item, Mapping) else {}
    if not any(record.get(key) for key in ("id", "nodeid")):
        raise Unreadable(f"has no id for server {number}")
    return record


def _product_of_records(records: list[dict[str, Any]]) -> str:
    if any(map(_is_vault, records)):
        return VAULT
    if any(str(record.get("address", "")).endswith(CONSUL_PORT) or "protocolversion" in record for record in records):
        return CONSUL
    return NOMAD


def _is_vault(record: dict[str, Any]) -> bool:
    """In Vault the id of a server is its name."""
    return "nodeid" in record or ("nodestatus" in record and record.get("name") == record["id"])


def _server_of_record(record: dict[str, Any]) -> Server:
    id = str(record.get("id") or record["nodeid"])
    status = str(record.get("status", ""))  # of the autopilot: leader, voter or another role
    name = str(record.get("node") or record.get("name") or record.get("nodeid") or "")
    leader = _flag(record, "leader", status == _LEADER if status else None)
    return Server(
        id,
        name="" if name == UNKNOWN else name,
        address=str(record.get("address", "")),
        voter=_flag(record, "voter", status in _VOTES if status else None),
        leader=leader,
        up=False if name == UNKNOWN and not leader else _is_up(record),
        zone=str(record.get("redundancyzone") or ""),
        version=str(record.get("version") or ""),
        last_contact=str(record.get("lastcontact") or ""),
        alarm="the autopilot calls it unhealthy" if record.get("healthy") is False else "",
    )


def _is_up(record: dict[str, Any]) -> bool | None:
    """Whether the server is up; None if the record does not tell.

    A dead server keeps the status "alive" for a while, in raftsim for a minute, in Vault for a day. An old last contact
    tells it sooner. An unhealthy server with a recent contact is up: its log is behind.
    """
    status = record.get("serfstatus", record.get("nodestatus"))
    if status in _DOWN or (record.get("healthy") is False and _is_silent(record)):
        return False
    return None if status is None else True


def _is_silent(record: dict[str, Any]) -> bool:
    contact = str(record.get("lastcontact") or "0")
    has_no_log = record.get("lastterm") == record.get("lastindex") == 0  # a new leader of Vault says so of all others
    if contact.startswith("-") or (has_no_log and not _is_vault(record)):  # it never answered the leader
        return True
    try:
        return parse_duration(contact) > (_VAULT_SILENCE_S if _is_vault(record) else _SILENCE_S)
    except ValueError:
        return False


def _flag(record: dict[str, Any], key: str, default: bool | None) -> bool | None:
    value = record.get(key)
    return value if isinstance(value, bool) else default


# Reads the JSON of `etcdctl member list` and `etcdctl endpoint status`, and of the same calls of etcd's gateway.

_NOBODY: Final = "0"
_LEADERLESS: Final = "etcdserver: no leader"  # the status says it in another field, too


def read_members(document: Mapping[str, Any]) -> Observed:
    """`{"members": [{"ID": 1, "name": "a", "peerURLs": ["http://a:2380"]}]}`. Raises Unreadable."""
    members = document["members"]
    if not isinstance(members, list) or not members:
        raise Unreadable("lists no members")
    return Observed(ETCD, tuple(_member(member, number) for number, member in enumerate(members, 1)))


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
        up=None if name else False,  # a member gets its name when it starts for the first time
    )


def read_statuses(document: list[Any]) -> Observed:
    """`[{"Endpoint": "a:2379", "Status": {"header": {"member_id": 1}, "leader": 1}}]`. Raises Unreadable."""
    servers: list[Server] = []
    views: list[View] = []
    for number, item in enumerate(document, 1):
        status = item.get("Status") if isinstance(item, Mapping) else None
        header = status.get("header") if isinstance(status, Mapping) else None
        if not isinstance(status, Mapping) or not isinstance(header, Mapping) or "member_id" not in header:
            raise Unreadable(f"has no status with a member_id for endpoint {number}")
        id, leader = _id(header["member_id"]), _id(status.get("leader") or 0)
        term, errors = status.get("raftTerm"), status.get("errors")
        views.append(View(id, "" if leader == _NOBODY else leader, term if isinstance(term, int) else 0))
        servers.append(
            Server(
                id,
                voter=not status.get("isLearner", False),
                leader=leader == id,
                up=True,
                version=str(status.get("version", "")),
                alarm="; ".join(str(error).strip() for error in errors if error != _LEADERLESS)
                if isinstance(errors, list)
                else "",
            )
        )
    known = {server.id for server in servers}
    leaders = {view.leader for view in views} - known - {""}
    servers += (Server(id, leader=True) for id in sorted(leaders))  # it did not answer or was not asked, but it leads
    return Observed(ETCD, tuple(servers), lists_members=False, views=tuple(views))


def from_gateway(document: Any) -> Any:
    """The JSON of the gateway in the form of etcdctl: the gateway writes 64-bit numbers as decimal texts."""
    if isinstance(document, Mapping):
        return {
            key: int(value) if isinstance(value, str) and value.isdecimal() and key != "name" else from_gateway(value)
            for key, value in document.items()
        }
    return [from_gateway(item) for item in document] if isinstance(document, list) else document


def _id(number: Any) -> str:
    """The id as etcdctl shows it elsewhere, in hexadecimal. With --hex the JSON has texts, otherwise numbers."""
    try:
        return f"{int(number, 16) if isinstance(number, str) else int(number):x}"
    except (TypeError, ValueError, OverflowError):
        raise Unreadable(f"has the id {number!r}, which is no number") from None


def read_status(status: Mapping[str, Any]) -> Observed:
    """Reads /v1/raftsim/status of a leader: the members that are alive, and the measured latencies.

    Raises Unreadable.
    """
    try:
        contacts = {one["id"]: f"{one['last_contact_s']:.3f}s" for one in status["followers"]}
        servers = tuple(
            Server(
                str(one["id"]),
                name=str(one["name"] or ""),
                address=str(one["address"]),
                voter=one["voter"],
                leader=one["id"] == status["leader"],
                up=one["alive"],
                last_contact=contacts.get(one["id"], ""),
            )
            for one in status["configuration"]["servers"]
        )
        return Observed(RAFTSIM, servers, delay_s=_delay_s(status))
    except (KeyError, TypeError, ValueError) as error:
        raise Unreadable(f"is not the status of a raftsim server: {error!r}") from None


def _delay_s(status: Mapping[str, Any]) -> tuple[float, float] | None:
    try:
        latency = measured(dict(status)).latency
    except NoAdvice:
        return None
    return (latency.delay.median_s, latency.delay.p99_s) if latency and isinstance(latency.delay, LongTail) else None


# Recognizes the tool by the content of its output.

KNOWN: Final = (
    "is no output that raftsim knows: operator raft list-peers or /v1/operator/raft/configuration, the health of the"
    " autopilot, nomad server members, /v1/agent/members, or etcdctl member list and endpoint status"
)
_JSON: Final = re.compile(r"^[^\S\n]*[\[{]", re.MULTILINE)  # behind the line with the prompt, if that was copied too


def decode(data: bytes) -> str:
    """The text of a file, also of one that PowerShell wrote in UTF-16. Raises Unreadable."""
    try:
        return decode_text(data)
    except UnicodeDecodeError:
        raise Unreadable("is not UTF-8 text") from None


def read_output(text: str) -> Observed:
    """The cluster that the output describes. Raises Unreadable."""
    if not text.strip():
        raise Unreadable("is empty")
    if (output := read_table(text) or read_plain_text(text)) is not None:
        return output
    begin = _JSON.search(text)
    if begin is None:
        raise Unreadable(KNOWN)
    try:
        document, _ = json.JSONDecoder().raw_decode(text, begin.end() - 1)
    except (ValueError, RecursionError) as error:
        raise Unreadable(f"is not JSON: {error}") from None
    return read_document(document)


def read_document(document: Any) -> Observed:
    """The cluster that decoded JSON describes. Raises Unreadable."""
    if isinstance(document, list) and document and all(isinstance(item, Mapping) for item in document):
        if (members := read_gossip(document)) is not None:
            return members
        if "Status" in document[0]:
            return read_statuses(document)
    elif isinstance(document, Mapping):
        if (members := read_gossip(document.get("Members"))) is not None:
            return members
        if "members" in document:
            return read_members(document)
        if "configuration" in document and "followers" in document:
            return read_status(document)
        if (output := read_servers(document)) is not None:
            return output
    raise Unreadable(KNOWN)


# Reads the table of `operator raft list-peers` of Nomad, Consul and Vault, as it is copied from a terminal.

_NEEDED: Final = {"Node", "Address", "State", "Voter"}
_RULE: Final = re.compile(r"[\s-]*")  # Vault draws a line below the titles
PROMPT: Final = re.compile(r".*[$#%>](?:\s|$)")  # of the next command


def read_table(text: str) -> Observed | None:
    """The servers of the table; None if the text has no such table. Raises Unreadable."""
    lines = text.splitlines()
    top = next((number for number, line in enumerate(lines) if _NEEDED.issubset(line.split())), None)
    if top is None:
        return None
    titles = lines[top].split()
    servers = []
    for number, line in enumerate(lines[top + 1 :], top + 2):
        if _RULE.fullmatch(line):
            continue
        cells = dict(zip(titles, line.split(), strict=False))
        if not is_address(cells.get("Address", "")) or cells.get("Voter") not in ("true", "false"):
            if PROMPT.match(line):
                break
            raise not_a_row(number, line)
        servers.append(_server(cells))
    if not servers:
        raise Unreadable("has a table without servers")
    return Observed(_product(titles, servers), tuple(servers))


def not_a_row(number: int, line: str) -> Unreadable:
    return Unreadable(f"line {number}: this is no row of the table: {line.strip()[:80]!r}")


def _server(cells: dict[str, str]) -> Server:
    unknown, leader = cells["Node"] == UNKNOWN, cells["State"] == "leader"
    return Server(
        cells.get("ID", cells["Node"]),
        name="" if unknown else cells["Node"],
        address=cells["Address"],
        voter=cells["Voter"] == "true",
        leader=leader,
        up=False if unknown and not leader else None,
    )


def _product(titles: list[str], servers: list[Server]) -> str:
    if "ID" not in titles:
        return VAULT
    return CONSUL if "Trails" in titles or any(one.address.endswith(CONSUL_PORT) for one in servers) else NOMAD


# Reads the output of `etcdctl member list`, `etcdctl endpoint status` and `nomad server members` without -w json.

_ID: Final = r"(?P<id>[0-9a-f]{1,16})"
_GAP: Final = r"(?:, | *\| *)"  # between the values of a line, and between the cells of a table
_FLAG: Final = r"(?:true|false)"
_MEMBER: Final = re.compile(
    rf"(?:\| *)?{_ID}{_GAP}(?P<status>started|unstarted){_GAP}(?P<name>[^|]*?){_GAP}(?P<peers>[^|, ]*)"
    rf"{_GAP}(?P<clients>[^| ]*?)(?:{_GAP}(?P<learner>{_FLAG}))?(?: *\|)?"
)
_STATUS: Final = re.compile(
    rf"(?:\| *)?(?P<endpoint>[^|, ]+){_GAP}{_ID}{_GAP}(?P<version>\d[^|, ]*){_GAP}.*?(?P<leader>{_FLAG})"
    rf"(?:{_GAP}(?P<learner>{_FLAG}))?{_GAP}(?P<term>\d+){_GAP}(?P<index>\d+)(?P<rest>.*)"
)
_GOSSIP: Final = re.compile(
    r"(?P<name>\S+) +(?P<host>\S+) +\d+ +(?P<status>alive|leaving|left|failed|none) +(?P<leader>true|false) +\d+"
    r" +(?P<version>\S+) +\S+ +\S+"
)
_BETWEEN: Final = re.compile(r"[\s+-]*|\s*(?:\{|Failed |Error ).*")  # lines of the table, and errors of the tool
_ALARM: Final = re.compile(r"memberID:\d+ alarm:\w+")


def read_plain_text(text: str) -> Observed | None:
    """The servers in the lines; None if no line has one. Raises Unreadable."""
    lines = [(number, line) for number, line in enumerate(text.splitlines(), 1) if line.strip()]
    readers: tuple[tuple[re.Pattern[str], Callable[[list[re.Match[str]]], Observed]], ...] = (
        (_MEMBER, _members),
        (_STATUS, _statuses),
        (_GOSSIP, _gossip),
    )
    for pattern, read in readers:
        if rows := _rows(pattern, lines):
            return read(rows)
    return None


def _rows(pattern: re.Pattern[str], lines: list[tuple[int, str]]) -> list[re.Match[str]]:
    """The lines of the pattern. A line between them that is cut off would hide a server. Raises Unreadable."""
    rows: list[re.Match[str]] = []
    for number, line in lines:
        if row := pattern.fullmatch(line.strip()):
            rows.append(row)
        elif rows and PROMPT.match(line):
            break
        elif rows and not _BETWEEN.fullmatch(line):
            raise not_a_row(number, line)
    return rows


def _members(rows: list[re.Match[str]]) -> Observed:
    members = [
        {"ID": row["id"], "name": row["name"], "peerURLs": [row["peers"]], "isLearner": row["learner"] == "true"}
        for row in rows
    ]
    return read_members({"members": members})


def _statuses(rows: list[re.Match[str]]) -> Observed:
    """A line tells only whether its own member leads. Without a leader each line ends with that error."""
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
    views = (View(row["id"], leader, int(row["term"])) for row in rows if leader or leaderless)
    return Observed(ETCD, tuple(servers), lists_members=False, views=tuple(views))


def _gossip(rows: list[re.Match[str]]) -> Observed:
    """The addresses are those of the gossip, not of Raft."""
    servers = (
        Server(
            row["name"],
            name=row["name"],
            leader=row["leader"] == "true",
            up=row["status"] in ("alive", "leaving"),
            version=row["version"],
        )
        for row in rows
    )
    return Observed(NOMAD, tuple(servers), lists_members=False)
