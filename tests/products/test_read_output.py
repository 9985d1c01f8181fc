"""Saved output becomes the cluster that it describes. Malformed output yields a valid scenario or a specific error."""

import json
import re
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from raftsim.products.merge_outputs import merge
from raftsim.products.observed_cluster import Assumption, Observed, Server, Unreadable
from raftsim.products.read_output import UNKNOWN_FORMAT, decode, read_document, read_outputs
from raftsim.scenario.language.load import parse
from tests.depth import scaled
from tests.products import samples
from tests.products.saved import model_of, read, scenario_of, summary_of
from tests.products.titles import CONSUL, ETCD, NOMAD, VAULT

OUTPUTS = {
    "Nomad's configuration": (samples.NOMAD_CONFIGURATION, NOMAD, "oslo-2.north"),
    "Nomad's table": (samples.NOMAD_TABLE, NOMAD, "oslo-2.north"),
    "Nomad's health": (samples.NOMAD_HEALTH, NOMAD, "oslo-2.north"),
    "Consul's configuration": (samples.CONSUL_CONFIGURATION, CONSUL, "rome1"),
    "Consul's state": (samples.CONSUL_STATE, CONSUL, "rome1"),
    "Consul's table": (samples.CONSUL_TABLE, CONSUL, "rome1"),
    "Vault's peers": (samples.VAULT_PEERS, VAULT, "Safe_3"),
    "Vault's state": (samples.VAULT_STATE, VAULT, "Safe_3"),
    "Vault's table": (samples.VAULT_TABLE, VAULT, "Safe_3"),
}


def leader(observed: Observed) -> str:
    (name,) = [server.name for server in observed.servers if server.leader]
    return name


@pytest.mark.parametrize(("text", "product", "leader_name"), OUTPUTS.values(), ids=OUTPUTS)
def test_format_is_detected_from_the_content(text: str, product: str, leader_name: str) -> None:
    observed = read(text)
    assert (observed.product, leader(observed), len(observed.servers)) == (product, leader_name, 3)
    assert [server.voter for server in observed.servers] == [True, True, product != NOMAD]
    assert all(server.address.startswith("10.") for server in observed.servers)


@pytest.mark.parametrize(("text", "product", "leader_name"), OUTPUTS.values(), ids=OUTPUTS)
def test_prompts_line_endings_and_encodings_are_accepted(text: str, product: str, leader_name: str) -> None:
    pasted = f"ann@ops-1:~$ tool operator raft list-peers\n{text}ann@ops-1:~$ \n"
    windows = pasted.replace("\n", "  \r\n")
    for data in (text.encode("utf-8-sig"), windows.encode()):
        assert read(decode(data)) == read(text)
    assert (read(pasted).product, leader(read(pasted))) == (product, leader_name)


def test_other_encodings_are_rejected() -> None:
    with pytest.raises(Unreadable, match="save it as UTF-8"):
        decode(samples.NOMAD_TABLE.encode("utf-16"))


def test_multiple_outputs_are_merged() -> None:
    first, second, third = read(samples.NOMAD_HEALTH, samples.NOMAD_TABLE).servers
    assert (first.up, second.up, third.voter, second.version, third.last_contact) == (
        False,
        True,
        False,
        "1.9.3",
        "30ms",
    )
    etcd = read(samples.ETCD_STATUS, samples.ETCD_MEMBERS)
    assert etcd.product == ETCD
    assert [(server.name, server.id, server.address) for server in etcd.servers] == [
        ("lima1", "11", "10.4.0.1:2380"),
        ("lima2", "f" * 16, "10.4.0.2:2380"),
        ("lima3", "13", "10.4.0.3:2380"),
    ]
    assert [(server.leader, server.voter, server.up, server.version) for server in etcd.servers] == [
        (True, True, True, "3.5.17"),
        (False, True, True, "3.5.17"),
        (None, False, False, ""),
    ]
    with pytest.raises(Unreadable, match="no server in common"):
        read(samples.NOMAD_TABLE, samples.VAULT_TABLE)


@pytest.mark.parametrize(
    ("healthy", "contact", "up_in_nomad", "up_in_vault"),
    [
        (False, "43.2s", False, False),
        (False, "2.5s", False, True),  # Vault sends heartbeats every few seconds
        (False, "-1ns", False, False),
        (False, "20ms", True, True),  # its log is behind
        (False, "soon", True, True),
        (True, "43.2s", True, True),
        ("fals", "43.2s", False, False),  # truncated YAML
        (None, "43.2s", False, False),
    ],
)
def test_unhealthy_server_with_stale_contact_is_down(
    healthy: object, contact: str, up_in_nomad: bool, up_in_vault: bool
) -> None:
    record = {"ID": "a", "Name": "a", "Healthy": healthy, "LastContact": contact}
    nomad, vault = (read_document({"Servers": [{**record, key: "alive"}]}) for key in ("SerfStatus", "NodeStatus"))
    assert (nomad.product, nomad.servers[0].up) == (NOMAD, up_in_nomad)
    assert (vault.product, vault.servers[0].up) == (VAULT, up_in_vault)


def test_down_state_wins_when_merging() -> None:
    status = read(samples.RAFTSIM_STATUS)
    late = replace(status, servers=tuple(replace(server, up=True) for server in status.servers))
    for outputs in ([late, status], [status, late]):
        assert [server.up for server in merge(outputs).servers] == [True, None, False]


@pytest.mark.parametrize(
    ("text", "cause"),
    {
        "No route to host": UNKNOWN_FORMAT,
        "Error: context deadline exceeded": "contains only an error message: 'Error: context",
        '[{"tags":1,"status":"alive"}]': UNKNOWN_FORMAT,
        '{"members": [{"ID": 1.3e19}]}': "has an invalid ID",
        '{"members": [{"ID": 13195394291058370000}]}': "has rounded IDs",
        '{"Servers": [{"ID": "a"}], "Voters": ["a", "b"]}': "is incomplete: it lists the member 'b'",
        samples.VAULT_TABLE + "...": "line 6 can't be parsed: '...'",
        samples.VAULT_TABLE + "\nSafe_4": "line 7 can't be parsed: 'Safe_4'",
        "1. " + samples.ETCD_MEMBERS_SIMPLE: "line 1 can't be parsed: '1. 11, started",
        "$ etcdctl member list " + samples.ETCD_MEMBERS_SIMPLE: "line 1 can't be parsed",
        samples.ETCD_STATUS_SIMPLE[:-5]: "line 2 can't be parsed",
        samples.as_table("ID, STATUS", "1, started").rsplit("\n", 2)[0]: "line 1 starts a truncated table",
        '{"Servers": [': "line 1 starts invalid or truncated JSON: Expecting value",
        '{"Servers": null}': "lists no servers",
        '{"Servers": [{"Node": "a"}]}': "has no ID for server 1",
        '{"members": [7]}': "has no ID for member 1",
        '[{"Status": {}}]': "has no status with a member_id for endpoint 1",
        '{"members": [{"ID": "x"}]}': "has an invalid ID: 'x'",
        '{"configuration": {}, "followers": 1}': "isn't a valid raftsim status",
        "[" * 100_000: "line 1 starts JSON that exceeds a limit: nested more than 200 levels deep",
        samples.NOMAD_TABLE.replace("10.1.0.2:4647", "10.1.0.2"): "line 3 can't be parsed: 'oslo-2.north",
        samples.NOMAD_TABLE.splitlines()[0]: "line 1 starts a table that has no rows",
    }.items(),
)
def test_error_reports_the_cause(text: str, cause: str) -> None:
    with pytest.raises(Unreadable) as error:
        read(text)
    assert str(error.value).startswith(cause)


def _etcd(*asked: int, leader: int) -> Observed:
    """Five members, of which those `asked` answered."""
    members = [{"ID": id, "name": f"e{id}", "peerURLs": [f"http://10.4.0.{id}:2380"]} for id in range(1, 6)]
    statuses = [{"Status": {"header": {"member_id": id}, **({"leader": leader} if leader else {})}} for id in asked]
    return read(json.dumps({"members": members}), json.dumps(statuses))


@pytest.mark.parametrize(
    ("asked", "leader", "up"),
    [
        ((1, 2, 3), 1, [True, True, True, False, False]),
        ((2,), 1, [True, True, None, None, None]),  # one endpoint: the others were not asked
        ((4, 5), 0, [False, False, False, True, True]),
    ],
)
def test_unresponsive_member_is_never_known_to_be_up(asked: tuple[int, ...], leader: int, up: list[bool]) -> None:
    assert [server.up for server in _etcd(*asked, leader=leader).servers] == up


def test_hexadecimal_ids_match_decimal_ids() -> None:
    members = samples.ETCD_MEMBERS.replace('"ID": 17,', '"ID": "11",')
    assert read(members, samples.ETCD_STATUS).servers[0].leader is True


def test_gossip_shows_which_servers_failed_when_there_is_no_leader() -> None:
    leaderless = samples.NOMAD_TABLE.replace("leader  ", "follower")
    tags = [
        {"id": id, "rpc_addr": f"10.1.0.{n}", "port": "4647", "build": "1.9.3"} for n, id in enumerate(samples.IDS, 1)
    ]
    nomad = [
        {"Name": f"oslo-{n}.north", "Addr": "10.1.0.9", "Port": 4648, "Status": "alive" if n == 3 else "failed"}
        | {"Tags": tag}
        for n, tag in enumerate(tags, 1)
    ]
    merged = read(leaderless, json.dumps({"ServerRegion": "north", "Members": nomad}))
    assert [(server.up, server.assumption) for server in merged.servers] == [(False, ""), (False, ""), (True, "")]
    unknown = read(leaderless)
    assert {(server.up, server.assumption) for server in unknown.servers} == {(False, Assumption.NO_LEADER)}


def test_consul_clients_are_ignored() -> None:
    servers = [
        {"Name": f"rome{n}", "Addr": f"10.2.0.{n}", "Port": 8301, "Status": 4 if n == 2 else 1}
        | {"Tags": {"role": "consul", "id": id, "port": "8300", "build": "1.20.1:abc"}}
        for n, id in enumerate(samples.IDS, 1)
    ]
    client = {"Name": "web", "Addr": "10.2.0.9", "Port": 8301, "Status": 1, "Tags": {"role": "node", "id": "x"}}
    (gossip,) = read_outputs(json.dumps([client, *servers]))
    assert [server.name for server in gossip.servers] == ["rome1", "rome2", "rome3"]
    merged = merge([read(samples.CONSUL_TABLE), gossip])
    assert [(server.up, server.version) for server in merged.servers] == [(n != 2, "1.20.1") for n in (1, 2, 3)]


@pytest.mark.parametrize(
    "text",
    [
        "\n" * (1 << 20) + "x",
        "x\n" * 20_000,
        "Healthy: true\n" + "a: b\n" * 20_000,
        "1, started, " + " " * (1 << 20) + "x",
        *(unit * (1 << 18) for unit in ("{}", '{"', "\x1b]", "\x1b[1", "> ", "a ", "1.", "|", "+-", "\r")),
        *(f"{unit * (4000 // len(unit))}\n" * 100 for unit in ("a", "1 ", "1, ", "| ", "-", "a:1 ", "1.", "/etcd ")),
    ],
    ids=lambda text: ascii(text[:12]),
)
def test_long_input_is_rejected_in_linear_time(text: str) -> None:
    """A reader that backtracks or rescans wouldn't finish before the test times out."""
    with pytest.raises(Unreadable):
        read(text)


_MEMBER_TITLES = "ID, STATUS, NAME, PEER ADDRS, CLIENT ADDRS, IS LEARNER"
_STATUS_TITLES = "ENDPOINT, ID, VERSION, DB SIZE, IS LEADER, IS LEARNER, RAFT TERM, RAFT INDEX, APPLIED, ERRORS"


@pytest.mark.parametrize("table", [False, True])
def test_etcdctl_without_json(table: bool) -> None:
    members, status = samples.ETCD_MEMBERS_SIMPLE, samples.ETCD_STATUS_SIMPLE
    if table:
        members, status = samples.as_table(_MEMBER_TITLES, members), samples.as_table(_STATUS_TITLES, status)
    merged = read(f"$ etcdctl endpoint status\n{status}$ ", members)
    assert [(server.name, server.leader, server.voter, server.up, server.version) for server in merged.servers] == [
        ("lima1", True, True, True, "3.5.17"),
        ("lima2", False, True, True, "3.5.17"),
        ("", None, False, False, ""),
    ]
    assert merged.alarms == ("NOSPACE",)


def test_one_etcd_follower_does_not_show_whether_there_is_a_leader() -> None:
    _, follower = samples.ETCD_STATUS_SIMPLE.splitlines()
    members = samples.ETCD_MEMBERS_SIMPLE
    assert [server.up for server in read(members, follower).servers] == [None, True, False]
    leaderless = f"{follower}, etcdserver: no leader"
    assert [server.up for server in read(members, leaderless).servers] == [False, True, False]


def test_nomad_members_are_merged_with_peers() -> None:
    merged = read(samples.NOMAD_TABLE, samples.NOMAD_MEMBERS)
    assert [(server.address, server.up, server.version) for server in merged.servers] == [
        ("10.1.0.1:4647", False, "1.9.3"),
        ("10.1.0.2:4647", True, "1.9.3"),
        ("10.1.0.3:4647", True, "1.9.3"),
    ]
    regions = samples.NOMAD_MEMBERS + samples.NOMAD_MEMBERS.partition("\n")[2].replace("north", "south")
    with pytest.raises(Unreadable, match=r"shows 2 leaders.*different regions.*list-peers"):
        model_of(regions)


def test_truncated_line_does_not_hide_a_member() -> None:
    first, second, third = samples.ETCD_MEMBERS_SIMPLE.splitlines()
    with pytest.raises(Unreadable, match="line 2 can't be parsed: 'ffff"):
        read("\n".join([first, second[:30], third]))


@pytest.mark.parametrize(("key", "value"), [("raftTerm", ":"), ("errors", 5), ("raftTerm", float("inf"))])
def test_field_of_the_wrong_type_is_treated_as_missing(key: str, value: object) -> None:
    statuses = json.loads(samples.ETCD_STATUS)
    plain = read_document(statuses)
    statuses[0]["Status"][key] = value
    assert read_document(statuses).servers == plain.servers


DOCUMENTS = [
    json.loads(text)
    for text in (
        samples.NOMAD_HEALTH,
        samples.CONSUL_CONFIGURATION,
        samples.CONSUL_STATE,
        samples.VAULT_PEERS,
        samples.ETCD_MEMBERS,
        samples.ETCD_STATUS,
        samples.RAFTSIM_STATUS,
    )
]
VALUES = st.one_of(
    st.none(),
    st.booleans(),
    st.integers(),
    st.floats(allow_nan=False),
    st.text(max_size=40),
    st.sampled_from([[], {}, [{}], {"a": None}, "10.1.0.1:4647", samples.IDS[0], "leader"]),
)


def changed(document: Any, draw: st.DrawFn) -> Any:
    """The document with another value somewhere."""
    if isinstance(document, dict) and document and draw(st.integers(0, 9)) < 9:
        key = draw(st.sampled_from(sorted(document)))
        return {**document, key: changed(document[key], draw)}
    if isinstance(document, list) and document and draw(st.integers(0, 9)) < 9:
        number = draw(st.integers(0, len(document) - 1))
        return [*document[:number], changed(document[number], draw), *document[number + 1 :]]
    return draw(VALUES)


@st.composite
def documents(draw: st.DrawFn) -> Any:
    document = draw(st.sampled_from(DOCUMENTS))
    for _ in range(draw(st.integers(1, 3))):
        document = changed(document, draw)
    return document


@settings(max_examples=scaled(150))
@given(documents())
@example(json.loads(samples.RAFTSIM_STATUS.replace('"id": "10.5.0.1:4647"', '"id": ""')))
def test_mutated_json_yields_valid_scenario_or_error(document: Any) -> None:
    try:
        text = scenario_of(read_document(document), "mine", "saved.json")
    except Unreadable:
        return
    parse(text, "mine.yaml")


@st.composite
def edited_tables(draw: st.DrawFn) -> str:
    """Draw a table with text inserted anywhere, or with a word added to a server's name, which usually still parses."""
    if draw(st.booleans()):
        table = draw(st.sampled_from([samples.NOMAD_TABLE, samples.VAULT_TABLE, ""]))
        position, added = draw(st.integers(0, len(table))), draw(st.text())
    else:
        table = draw(st.sampled_from([samples.NOMAD_TABLE, samples.VAULT_TABLE]))
        position = draw(st.sampled_from([name.end() for name in re.finditer("oslo|Safe", table)]))
        added = draw(st.text(st.characters(exclude_categories=["C", "Z"]), min_size=1))
    return table[:position] + added + table[position:]


@settings(max_examples=scaled(100))
@given(edited_tables(), st.text())
def test_mutated_table_yields_valid_scenario_or_error(table: str, filename: str) -> None:
    try:
        text = scenario_of(read(table), "mine", filename)
    except Unreadable:
        return
    parse(text, "mine.yaml")


@pytest.mark.parametrize("word", ["true", "yes", "null", "on"])
def test_server_name_can_be_a_yaml_keyword(word: str) -> None:
    document = {"Servers": [{"ID": samples.IDS[0], "Node": word, "Leader": True, "Voter": True}]}
    assert parse(scenario_of(read_document(document), word, "saved.json"), "mine.yaml").name == word


@pytest.mark.parametrize("document", DOCUMENTS)
def test_unmodified_documents_are_valid(document: Any) -> None:
    parse(scenario_of(read_document(document), "mine", "saved.json"), "mine.yaml")


ETCD_FAILURE = "Failed to get the status of endpoint https://10.4.0.3:2379 (context deadline exceeded)\n"
VAULT_SEALED = (
    "Key    Value\n---    -----\nSeal Type    shamir\nInitialized    true\nSealed    true\nHA Enabled    true\n"
)


def test_status_without_a_member_list_keeps_the_failed_endpoint() -> None:
    cluster = model_of(ETCD_FAILURE + samples.ETCD_STATUS_SIMPLE)
    assert (cluster.membership_known, cluster.nodes, cluster.down) == (False, 3, ("n3",))
    assert [cluster.real_id(name) for name in cluster.names] == ["11", "f" * 16, ""]
    assert not cluster.product_names
    assert summary_of(samples.ETCD_STATUS_SIMPLE).endswith("\n    etcdctl member list")


def test_server_that_left_is_a_member_only_if_raft_lists_it() -> None:
    members = samples.NOMAD_MEMBERS.replace("failed", "left  ")
    alone = model_of(members)
    assert (alone.membership_known, alone.names, alone.assumed_voters) == (False, *[("oslo-2", "oslo-3")] * 2)
    assert not alone.product_ids
    assert model_of(members, samples.NOMAD_TABLE).down == ("oslo-1",)


@pytest.mark.parametrize(
    "text",
    [
        "memberID:17 alarm:NOSPACE ",
        '{"alarms":[{"memberID":17,"alarm":1}]}',
        '"ClusterID" : 77\n"MemberID" : 1\n"MemberID" : 17\n"AlarmType" : NOSPACE',
        "https://10.4.0.1:2379 is unhealthy: failed to commit proposal: Active Alarm(s): NOSPACE ",
        "Error: etcdserver: mvcc: database space exceeded",
        samples.ETCD_STATUS.replace('"version"', '"errors": ["memberID:17 alarm:NOSPACE "], "version"'),
        """\
+----------+----+---------+---------+-----------+------------+------+-------+---------+----------------+
| ENDPOINT | ID | VERSION | DB SIZE | IS LEADER | IS LEARNER | TERM | INDEX | APPLIED |     ERRORS     |
+----------+----+---------+---------+-----------+------------+------+-------+---------+----------------+
|   a:2379 | 11 |  3.4.23 |  143 kB |      true |      false |    2 |    13 |      13 |    memberID:17 |
|          |    |         |         |           |            |      |       |         | alarm:NOSPACE  |
+----------+----+---------+---------+-----------+------------+------+-------+---------+----------------+""",
    ],
)
def test_alarm_reaches_the_model(text: str) -> None:
    cluster = model_of(samples.ETCD_MEMBERS, text)
    assert (cluster.alarms, cluster.membership_known) == (("NOSPACE",), True)
    assert "lima1" not in cluster.down
    assert "the NOSPACE alarm is active" in summary_of(text)


@pytest.mark.parametrize("status", [VAULT_SEALED, '{"sealed": true}', "Error reading: 503\n\n* Vault is sealed"])
def test_seal_reaches_the_model(status: str) -> None:
    addressed = f"$ vault status -address=https://10.3.0.2:8200\n{status}"
    assert model_of(samples.VAULT_TABLE, addressed).sealed == ("safe_2",)
    with pytest.raises(Unreadable, match="shows a sealed server without identifying it"):
        read(samples.VAULT_TABLE, status)
    one_failed = samples.VAULT_STATE.replace("alive", "failed", 1)
    assert model_of(one_failed, status).sealed == ("safe_1",)
    alone = model_of(status)
    assert (alone.membership_known, alone.sealed) == (False, ("n1",))


@pytest.mark.parametrize(
    "texts",
    [
        (samples.NOMAD_TABLE.rsplit("\n", 2)[0], samples.NOMAD_HEALTH),
        (samples.NOMAD_HEALTH, samples.NOMAD_TABLE.rsplit("\n", 2)[0]),
        (samples.NOMAD_TABLE.replace("false", "true"), samples.NOMAD_HEALTH),
        (samples.ETCD_MEMBERS_SIMPLE.splitlines()[0], samples.ETCD_STATUS_SIMPLE),
    ],
)
def test_conflicting_outputs_leave_the_membership_unknown(texts: tuple[str, str]) -> None:
    assert not model_of(*texts).membership_known
    assert "the outputs disagree" in summary_of(*texts)


def test_leaderless_cluster_with_a_quorum_is_not_modeled_as_working() -> None:
    members = samples.NOMAD_MEMBERS.replace("true ", "false").replace("failed", "alive ")
    assert not model_of(samples.NOMAD_TABLE.replace("leader  ", "follower"), members).membership_known


@pytest.mark.parametrize(
    "status",
    [
        "https://10.4.0.2:2379, ffffffffffffffff, 3.5.17, 20 kB, false, false, 4, 9, 9, etcdserver: no leader",
        "https://10.4.0.2:2379, abcdef, 3.5.17, 20 kB, true, false, 4, 9, 9, ",
    ],
)
def test_isolated_or_foreign_member_is_treated_as_down(status: str) -> None:
    members = samples.ETCD_MEMBERS_SIMPLE.replace(", , false", ", https://10.4.0.2:2379, false")
    cluster = model_of(members, f"{samples.ETCD_STATUS_SIMPLE.splitlines()[0]}\n{status}")
    assert (cluster.leader, cluster.down) == ("lima1", ("lima2", "n3"))


def test_failure_at_an_unknown_address_is_not_ignored() -> None:
    with pytest.raises(Unreadable, match=r"address \(etcd.example.com:2379\) matches no member"):
        read(samples.ETCD_MEMBERS, ETCD_FAILURE.replace("10.4.0.3", "etcd.example.com"))


def test_consul_wan_members_match_the_peers() -> None:
    wan = "rome2.dc1  10.2.0.2:8302  failed  server  1.7.3  2  dc1  <all>"
    assert model_of(samples.CONSUL_TABLE, wan).down == ("rome2",)


def test_ambiguous_product_is_reported_unless_the_command_identifies_it() -> None:
    table = samples.NOMAD_TABLE.replace(":4647", ":9000")
    assert "The product is Nomad" in summary_of(table)
    assert "The product is" not in summary_of(samples.NOMAD_TABLE)
    assert read(f"consul operator raft list-peers \\\n  -http-addr=10.1.0.1:8500\n{table}").product == CONSUL
    assert read(table.replace(".north", "")).product == CONSUL


@pytest.mark.parametrize(
    ("node_type", "healthy", "voter"), [("voter", True, None), ("voter", False, False), ("non-voter", True, False)]
)
def test_server_awaiting_promotion_may_already_vote(node_type: str, *, healthy: bool, voter: bool | None) -> None:
    servers = {
        "a": {"id": "a", "name": "a", "status": "leader", "node_status": "alive"},
        "b": {"id": "b", "name": "b", "status": "non-voter", "node_type": node_type, "healthy": healthy},
    }
    assert [server.voter for server in read(json.dumps({"servers": servers})).servers] == [True, voter]


def test_empty_autopilot_report_is_explained() -> None:
    with pytest.raises(Unreadable, match="empty right after an election"):
        read('{"Healthy": false, "FailureTolerance": 0, "Servers": null}')


def test_report_of_an_unhealthy_cluster_is_read_from_the_error_message() -> None:
    report = json.dumps(json.loads(samples.NOMAD_HEALTH))
    error = f"Error querying Autopilot configuration: Unexpected response code: 429 ({report})"
    assert read(f"$ nomad operator autopilot health -json\n{error}\n$ ").servers == read(report).servers


@pytest.mark.parametrize(("last_contact", "up"), [("253µs", None), ("12s", False)])
def test_follower_that_a_new_vault_leader_has_not_heard_from(last_contact: str, *, up: bool | None) -> None:
    unheard = {"healthy": False, "last_contact": last_contact, "last_term": 0, "last_index": 0}
    servers = {
        "a": {"id": "a", "name": "a", "status": "leader", "node_status": "alive"},
        "b": {"id": "b", "name": "b", "status": "voter", "node_status": "alive", **unheard},
    }
    assert [server.up for server in read(json.dumps({"servers": servers})).servers] == [True, up]


@pytest.mark.parametrize(("last_contact", "up"), [("6.5ms", None), ("0s", False), ("-1ns", False), ("12s", False)])
def test_nomad_follower_with_an_empty_log(last_contact: str, *, up: bool | None) -> None:
    report = json.loads(samples.NOMAD_HEALTH)
    follower = next(server for server in report["Servers"] if not server["Leader"])
    follower.update(SerfStatus="alive", Healthy=False, LastContact=last_contact, LastTerm=0, LastIndex=0)
    assert [server.up for server in read(json.dumps(report)).servers if server.name == follower["Name"]] == [up]


@pytest.mark.parametrize("has_gossip", [False, True])
@pytest.mark.parametrize(
    ("changes", "up"),
    [
        ({}, None),
        ({"LastTerm": 7}, False),
        ({"LastContact": "12s"}, False),
        ({"SerfStatus": "failed"}, False),
        ({"LastIndex": 1}, False),
    ],
    ids=["just after an election", "current term", "silent", "failed", "far behind"],
)
def test_unhealthy_follower_from_an_earlier_term(changes: dict, *, up: bool | None, has_gossip: bool) -> None:
    report = json.loads(samples.NOMAD_HEALTH)
    for server in report["Servers"]:
        server.update(SerfStatus="alive", Healthy=True, LastContact="2ms", LastTerm=7, LastIndex=900)
    alive = tuple(Server(server["ID"], up=True) for server in report["Servers"])
    outputs = [Observed(NOMAD, alive, lists_members=False)] if has_gossip else []
    follower = next(server for server in report["Servers"] if not server["Leader"])
    follower.update({"Healthy": False, "LastTerm": 6, "LastIndex": 899} | changes)
    servers = merge([read(json.dumps(report)), *outputs]).servers
    assert [server.up for server in servers if server.name == follower["Name"]] == [up]


def vault_state_after_an_election(**changes: dict) -> str:
    """Return the report of five voters, where v0 leads and v1 has no entry from its term yet."""
    healthy = {"node_status": "alive", "healthy": True, "last_contact": "2ms", "last_term": 7, "last_index": 900}
    servers = {
        name: {"id": name, "name": name, "address": f"10.3.0.{name[1]}:8201", "status": "voter", **healthy}
        for name in ("v0", "v1", "v2", "v3", "v4")
    }
    servers["v0"]["status"] = "leader"
    servers["v1"].update(healthy=False, last_contact="2s", last_term=6, last_index=899)
    for name, fields in changes.items():
        servers[name].update(fields)
    return json.dumps({"healthy": False, "leader": "v0", "servers": servers})


def test_follower_from_an_earlier_term_is_unknown_but_not_slow() -> None:
    report = vault_state_after_an_election()
    cluster = model_of(report)
    assert (cluster.assumed_up, cluster.slow, cluster.down) == (("v1",), (), ())
    assert "v1 has no entry from the leader's term" in summary_of(report)


def test_sealed_server_is_not_guessed_after_an_election() -> None:
    with pytest.raises(Unreadable, match="shows a sealed server without identifying it"):
        read(vault_state_after_an_election(), VAULT_SEALED)
    one_dead = vault_state_after_an_election(v2={"healthy": False, "last_contact": "5m"})
    assert model_of(one_dead, VAULT_SEALED).sealed == ()


def test_summary_identifies_servers_without_names() -> None:
    [first, *_] = read(samples.ETCD_STATUS_SIMPLE).servers
    assert f"numbers them:\n    n1 is at {first.endpoints[0]}." in summary_of(samples.ETCD_STATUS_SIMPLE)
    assert "numbers them" not in summary_of(samples.NOMAD_TABLE)
