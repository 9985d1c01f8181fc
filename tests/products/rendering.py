"""Generate random clusters, and render them in every format that the products' CLIs print."""

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from hypothesis import strategies as st

from tests.products.titles import CONSUL, ETCD, NOMAD, VAULT

RAFT_PORTS = {NOMAD: 4647, CONSUL: 8300, VAULT: 8201, ETCD: 2380}
# Some of these names look like prompts, log messages, values, or other rows' IDs.
NAMES = ["a", "A", "db-1", "n2", "Error", "WARN", "leader", "true", "12", "1e3", "10.0.0.1", "x.example.com", "consul"]


@dataclass(frozen=True)
class Member:
    id: str
    name: str
    host: str
    port: int
    voter: bool
    leader: bool
    up: bool

    @property
    def address(self) -> str:
        return f"{self.host}:{self.port}"

    @property
    def role(self) -> str:
        return "leader" if self.leader else "voter" if self.voter else "non-voter"

    @property
    def status(self) -> str:
        return "alive" if self.up else "failed"

    @property
    def last_contact(self) -> str:
        return "8ms" if self.up else "1m3.5s"

    @property
    def client_url(self) -> str:
        return f"https://{self.host}:2379"


Members = Sequence[Member]
Render = Callable[[Members], str]


@st.composite
def clusters(draw: st.DrawFn, product: str) -> list[Member]:
    size = draw(st.sampled_from([3, 5, 2, 4, 7, 6, 1]))  # The first example always has the first size.
    names = draw(st.lists(st.sampled_from(NAMES), min_size=size, max_size=size, unique=True))
    rng = draw(st.randoms(use_true_random=True))
    host_pattern = draw(st.sampled_from(["10.0.0.{}", "[fd00::{}]", "s{}.internal"]))
    leader = draw(st.sampled_from(names))
    members = []
    for number, name in enumerate(names, 1):
        digits = f"{rng.getrandbits(128):032x}"
        uuid = "-".join((digits[:8], digits[8:12], digits[12:16], digits[16:20], digits[20:]))
        members.append(
            Member(
                id={VAULT: name, ETCD: f"a{digits[:15]}"}.get(product, uuid),
                name=f"{name}.eu" if product == NOMAD else name,
                host=host_pattern.format(number),
                port=RAFT_PORTS[product],
                voter=name == leader or draw(st.booleans()),
                leader=name == leader,
                up=name == leader or draw(st.booleans()),
            )
        )
    return members


def _text(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def _cells(rows: Sequence[Sequence[object]]) -> tuple[list[list[str]], list[int]]:
    cells = [[_text(value) for value in row] for row in rows]
    return cells, [max(map(len, column)) for column in zip(*cells, strict=True)]


def columns(titles: str, rows: Sequence[Sequence[object]], *, underline: bool = False) -> str:
    header = titles.split("|")
    cells, widths = _cells([header, *([["-" * len(title) for title in header]] if underline else []), *rows])
    return "".join("  ".join(map(str.ljust, row, widths)).rstrip() + "\n" for row in cells)


def simple(_titles: str, rows: Sequence[Sequence[object]]) -> str:
    return "".join(", ".join(map(_text, row)) + "\n" for row in rows)


def table(titles: str, rows: Sequence[Sequence[object]], corners: str = "+++++++++", lines: str = "-|") -> str:
    cells, widths = _cells([titles.split("|"), *rows])
    dash, bar = lines
    top, middle, bottom = (
        left + joint.join(dash * (width + 2) for width in widths) + right
        for left, joint, right in (corners[:3], corners[3:6], corners[6:])
    )
    header, *body = (f"{bar} {f' {bar} '.join(map(str.rjust, row, widths))} {bar}" for row in cells)
    return "\n".join([top, header, middle, *body, bottom, ""])


def box_table(titles: str, rows: Sequence[Sequence[object]]) -> str:
    return table(titles, rows, "┌┬┐├┼┤└┴┘", "─│")


def _state(member: Member) -> str:
    return "leader" if member.leader else "follower"


def peers_table(members: Members) -> str:
    rows = [(m.name, m.id, m.address, _state(m), m.voter, 3) for m in members]
    return columns("Node|ID|Address|State|Voter|RaftProtocol", rows)


def consul_peers_table(members: Members) -> str:
    rows = [(m.name, m.id, m.address, _state(m), m.voter, 3, 41, "-" if m.leader else "1 commit") for m in members]
    return columns("Node|ID|Address|State|Voter|RaftProtocol|Commit Index|Trails Leader By", rows)


def configuration_json(members: Members) -> str:
    servers = [
        {"ID": m.id, "Node": m.name, "Address": m.address, "Leader": m.leader, "Voter": m.voter} for m in members
    ]
    return json.dumps({"Servers": servers, "Index": 1})  # like curl, without a line break at the end


def nomad_health(members: Members) -> str:
    since = "2026-01-02 03:04:05 +0000 UTC"
    rows = [
        (m.id, m.name, m.address, m.status, "1.9.3", m.leader, m.voter, m.up, m.last_contact, 2, 7, since)
        for m in members
    ]
    voters = "".join(f"\t{m.id}\n" for m in members if m.voter)
    titles = "ID|Name|Address|SerfStatus|Version|Leader|Voter|Healthy|LastContact|LastTerm|LastIndex|StableSince"
    return f"Healthy: true\nFailureTolerance: 0\nLeader: x\nVoters:  \n{voters}Servers: \n{columns(titles, rows)}"


def nomad_members(members: Members) -> str:
    rows = [(m.name, m.host.strip("[]"), 4648, m.status, m.leader, 3, "1.9.3", "dc1", "eu") for m in members]
    titles = "Name|Address|Port|Status|Leader|Raft Version|Build|Datacenter|Region"
    return f"{columns(titles, rows)}\n==> View and manage Nomad servers in the Web UI: http://127.0.0.1:4646/ui\n"


def nomad_members_verbose(members: Members) -> str:
    rows = [
        (m.name, m.host.strip("[]"), 4648, m.status, m.leader, 2, 3, "1.9.3", "dc1", "eu", f"port=4647,id={m.id}")
        for m in members
    ]
    return columns("Name|Address|Port|Status|Leader|Protocol|Raft Version|Build|Datacenter|Region|Tags", rows)


def consul_members(members: Members) -> str:
    rows = [(m.name, f"{m.host}:8301", m.status, "server", "1.22.0", 2, "dc1", "default", "<all>") for m in members]
    client = ("web", "10.9.9.9:8301", "failed", "client", "1.22.0", 2, "dc1", "default", "<default>")
    return columns("Node|Address|Status|Type|Build|Protocol|DC|Partition|Segment", [*rows, client])


def consul_members_detailed(members: Members) -> str:
    rows = [(m.name, f"{m.host}:8301", m.status, f"build=1.7.3:a,id={m.id},port=8300,role=consul") for m in members]
    return columns("Node|Address|Status|Tags", [*rows, ("web", "10.9.9.9:8301", "alive", "id=1,role=node")])


def _state_record(member: Member) -> dict[str, Any]:
    return {
        "Name": member.name,
        "Address": member.address,
        "Status": member.role,
        "Node Status": "alive",
        "Healthy": member.up,
        "Last Contact": member.last_contact,
        "Last Term": 3,
        "Last Index": 38,
        "Version": "1.18.1",
    }


def autopilot_state(members: Members) -> str:
    voters = [f"   {m.id}" for m in members if m.voter]
    lines = ["Healthy:    true", "Failure Tolerance:    0", "Leader:    x", "Voters:", *voters]
    lines += ["Redundancy Zones:", "   eu-1:", "      Voters:", *voters, "      Servers:", *voters, "Servers:"]
    for member in members:
        lines += [f"   {member.id}", *(f"      {key}:   {_text(v)}" for key, v in _state_record(member).items())]
        lines += ["      Meta", '         "consul-network-segment": ""']
    return "\n".join([*lines, "Upgrade Info:", "   Status: idle", ""])


def _state_servers(members: Members) -> dict[str, dict[str, Any]]:
    return {m.id: {"ID": m.id} | {key.replace(" ", ""): v for key, v in _state_record(m).items()} for m in members}


def autopilot_json(members: Members) -> str:
    return (
        json.dumps({"Servers": _state_servers(members), "Voters": [m.id for m in members if m.voter]}, indent=2) + "\n"
    )


def vault_state_yaml(members: Members) -> str:
    lines = ["FailureTolerance: 0", "Servers:"]
    for id, record in _state_servers(members).items():
        lines += [f'  "{id}":', *(f"    {key}: {json.dumps(value)}" for key, value in record.items())]
    return "\n".join([*lines, "Voters:", *(f'- "{m.id}"' for m in members if m.voter), ""])


def vault_peers_table(members: Members) -> str:
    return columns("Node|Address|State|Voter", [(m.id, m.address, _state(m), m.voter) for m in members], underline=True)


def vault_peers_yaml(members: Members) -> str:
    lines = ["data:", "  config:", "    index: 0", "    servers:"]
    for m in members:
        lines += [f'    - address: "{m.address}"', f"      leader: {_text(m.leader)}", f'      node_id: "{m.id}"']
        lines.append(f"      voter: {_text(m.voter)}")
    return "\n".join([*lines, "lease_duration: 0", "warnings: null", ""])


def vault_members(members: Members) -> str:
    rows = [
        ("host", f"https://{m.host}:8200", f"https://{m.address}", m.leader, "2.0.1", "2.0.1", "n/a", "n/a")
        for m in members
        if m.up
    ]
    titles = "Host Name|API Address|Cluster Address|Active Node|Version|Upgrade Version|Redundancy Zone|Last Echo"
    return columns(titles, rows, underline=True)


Layout = Callable[[str, Sequence[Sequence[object]]], str]


def etcd_members(layout: Layout) -> Render:
    return lambda members: layout(
        "ID|STATUS|NAME|PEER ADDRS|CLIENT ADDRS|IS LEARNER",
        [(m.id, "started", m.name, f"https://{m.address}", m.client_url, not m.voter) for m in members],
    )


def etcd_members_json(members: Members) -> str:
    items = [
        {"ID": int(m.id, 16), "name": m.name, "peerURLs": [f"https://{m.address}"], "clientURLs": [m.client_url]}
        | ({} if m.voter else {"isLearner": True})
        for m in members
    ]
    return json.dumps({"header": {"cluster_id": 7}, "members": items}) + "\n"


def _fields(*pairs: tuple[str, object]) -> str:
    return "".join(f'"{key}" : {_text(value)}\n' for key, value in pairs)


def etcd_members_fields(*, use_hex: bool) -> Render:
    def members_fields(members: Members) -> str:
        records = (
            _fields(("ID", m.id if use_hex else int(m.id, 16)), ("Name", f'"{m.name}"'))
            + _fields(("PeerURL", f'"https://{m.address}"'), ("ClientURL", f'"{m.client_url}"'))
            + _fields(("IsLearner", not m.voter))
            for m in members
        )
        return _fields(("ClusterID", 7), ("MemberID", 1), ("RaftTerm", 2)) + "\n".join(records)

    return members_fields


def _status_failures(members: Members) -> str:
    failed = (m.client_url for m in members if not m.up)
    return "".join(f"Failed to get the status of endpoint {url} (context deadline exceeded)\n" for url in failed)


def etcd_status(layout: Layout, *, is_recent: bool) -> Render:
    """Render `endpoint status`, which has more columns since etcd 3.6."""
    sizes = ("3.6.0", "20 kB", "16 kB", "20%", "2.1 GB") if is_recent else ("20 kB",)
    downgrade = ("", False) if is_recent else ()

    def render(members: Members) -> str:
        rows = [
            (m.client_url, m.id, "3.6.4", *sizes, m.leader, not m.voter, 2, 9, 9, "", *downgrade)
            for m in members
            if m.up
        ]
        return _status_failures(members) + layout("ENDPOINT" + "|TITLE" * (len(rows[0]) - 1), rows)

    return render


def _leader_number(members: Members) -> int:
    return next(int(m.id, 16) for m in members if m.leader)


def etcd_status_json(members: Members) -> str:
    common = {"version": "3.5.9", "leader": _leader_number(members)}
    items = [
        {
            "Endpoint": m.client_url,
            "Status": {"header": {"member_id": int(m.id, 16)}, "isLearner": not m.voter} | common,
        }
        for m in members
        if m.up
    ]
    return f"{_status_failures(members)}{json.dumps(items)}\n"


def etcd_status_fields(members: Members) -> str:
    records = (
        _fields(("ClusterID", 7), ("MemberID", int(m.id, 16)), ("RaftTerm", 2), ("Version", '"3.6.4"'))
        + _fields(("Leader", _leader_number(members)), ("IsLearner", not m.voter), ("Errors", "[]"))
        + _fields(("Endpoint", f'"{m.client_url}"'), ("DowngradeTargetVersion", '""'), ("DowngradeEnabled", False))
        for m in members
        if m.up
    )
    return _status_failures(members) + "\n".join(records)


def etcd_health(members: Members) -> str:
    healthy = "healthy: successfully committed proposal: took = 1.5ms"
    unhealthy = "unhealthy: failed to commit proposal: context deadline exceeded"
    return "".join(f"{m.client_url} is {healthy if m.up else unhealthy}\n" for m in members)


def etcd_health_table(members: Members) -> str:
    rows = [(m.client_url, m.up, "1.5ms", "" if m.up else "context deadline exceeded") for m in members]
    return box_table("ENDPOINT|HEALTH|TOOK|ERROR", rows)


def etcd_health_json(members: Members) -> str:
    return json.dumps([{"endpoint": m.client_url, "health": m.up} for m in members]) + "\n"


def etcd_health_fields(members: Members) -> str:
    return "\n".join(_fields(("Endpoint", f'"{m.client_url}"'), ("Health", m.up), ("Error", "")) for m in members)


LAYOUTS = (simple, table, box_table)
MEMBER_LISTS: dict[str, list[Render]] = {
    NOMAD: [peers_table, configuration_json, nomad_health],
    CONSUL: [peers_table, consul_peers_table, configuration_json, autopilot_state, autopilot_json],
    VAULT: [vault_peers_table, vault_peers_yaml, autopilot_state, autopilot_json, vault_state_yaml],
    ETCD: [
        *map(etcd_members, LAYOUTS),
        etcd_members_json,
        etcd_members_fields(use_hex=False),
        etcd_members_fields(use_hex=True),
    ],
}
# These outputs show which servers are up, but don't list the members.
STATE_REPORTS: dict[str, list[Render]] = {
    NOMAD: [nomad_members, nomad_members_verbose],
    CONSUL: [consul_members, consul_members_detailed],
    VAULT: [vault_members],
    ETCD: [
        *(etcd_status(layout, is_recent=is_recent) for layout in LAYOUTS for is_recent in (False, True)),
        *(etcd_status_json, etcd_status_fields, etcd_health, etcd_health_table, etcd_health_json, etcd_health_fields),
    ],
}
