"""Saved output of Nomad, Consul, Vault and etcd becomes the cluster that it describes.

Damaged outputs become a valid scenario, or an error that names the cause.
"""

from __future__ import annotations

import json
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.ops.twin.twin_scenario import twin_of
from raftsim.products.observed_cluster import Observed, Unreadable, merge
from raftsim.products.output_reader import KNOWN
from raftsim.products.read_output import decode, read_document, read_output
from raftsim.scenario.language.load import parse
from tests.products import samples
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


def leader(found: Observed) -> str:
    (name,) = [server.name for server in found.servers if server.leader]
    return name


@pytest.mark.parametrize(("text", "product", "leads"), OUTPUTS.values(), ids=OUTPUTS)
def test_each_output_is_recognized_by_its_content(text: str, product: str, leads: str) -> None:
    found = read_output(text)
    assert (found.product, leader(found), len(found.servers)) == (product, leads, 3)
    assert [server.voter for server in found.servers] == [True, True, product != NOMAD]
    assert all(server.address.startswith("10.") for server in found.servers)


@pytest.mark.parametrize(("text", "product", "leads"), OUTPUTS.values(), ids=OUTPUTS)
def test_files_are_read_as_people_save_them(text: str, product: str, leads: str) -> None:
    pasted = f"ann@ops-1:~$ tool operator raft list-peers\n{text}ann@ops-1:~$ \n"
    windows = pasted.replace("\n", "  \r\n")
    for data in (text.encode("utf-8-sig"), windows.encode(), windows.encode("utf-16")):
        assert read_output(decode(data)) == read_output(text)
    assert (read_output(pasted).product, leader(read_output(pasted))) == (product, leads)


def test_several_outputs_complete_each_other() -> None:
    first, second, third = merge([read_output(samples.NOMAD_HEALTH), read_output(samples.NOMAD_TABLE)]).servers
    assert (first.up, second.up, third.voter, second.version, third.last_contact) == (
        False,
        True,
        False,
        "1.9.3",
        "30ms",
    )
    etcd = merge([read_output(samples.ETCD_STATUS), read_output(samples.ETCD_MEMBERS)])
    assert etcd.product == ETCD
    assert [(one.name, one.id, one.address) for one in etcd.servers] == [
        ("lima1", "11", "10.4.0.1:2380"),
        ("lima2", "f" * 16, "10.4.0.2:2380"),
        ("lima3", "13", "10.4.0.3:2380"),
    ]
    assert [(one.leader, one.voter, one.up, one.version) for one in etcd.servers] == [
        (True, True, True, "3.5.17"),
        (False, True, True, "3.5.17"),
        (None, False, False, ""),
    ]
    with pytest.raises(Unreadable, match="no server in common"):
        merge([read_output(samples.NOMAD_TABLE), read_output(samples.VAULT_TABLE)])


@pytest.mark.parametrize(
    ("healthy", "contact", "up_in_nomad", "up_in_vault"),
    [
        (False, "43.2s", False, False),
        (False, "2.5s", False, True),  # Vault sends heartbeats every few seconds
        (False, "-1ns", False, False),
        (False, "20ms", True, True),  # its log is behind
        (False, "soon", True, True),
        (True, "43.2s", True, True),
    ],
)
def test_an_unhealthy_server_that_is_silent_is_down(
    healthy: bool, contact: str, up_in_nomad: bool, up_in_vault: bool
) -> None:
    record = {"ID": "a", "Name": "a", "Healthy": healthy, "LastContact": contact}
    nomad, vault = (read_document({"Servers": [{**record, key: "alive"}]}) for key in ("SerfStatus", "NodeStatus"))
    assert (nomad.product, nomad.servers[0].up) == (NOMAD, up_in_nomad)
    assert (vault.product, vault.servers[0].up) == (VAULT, up_in_vault)


def test_a_server_is_down_if_one_output_says_so() -> None:
    status = read_output(samples.RAFTSIM_STATUS)
    late = replace(status, servers=tuple(replace(server, up=True) for server in status.servers))
    for outputs in ([late, status], [status, late]):
        assert [server.up for server in merge(outputs).servers] == [True, True, False]


@pytest.mark.parametrize(
    ("text", "cause"),
    {
        "": "is empty",
        "No route to host": KNOWN,
        '{"Servers": [': "is not JSON: Expecting value",
        '{"Servers": null}': "lists no servers",
        '{"Servers": [{"Node": "a"}]}': "has no id for server 1",
        '{"members": [7]}': "has no ID for member 1",
        '[{"Status": {}}]': "has no status with a member_id for endpoint 1",
        '{"members": [{"ID": "x"}]}': "has the id 'x', which is no number",
        '{"configuration": {}, "followers": 1}': "is not the status of a raftsim server",
        "[" * 100_000: "is not JSON",
        samples.NOMAD_TABLE.replace("10.1.0.2:4647", "10.1.0.2"): "line 3: this is no row of the table: 'oslo-2.north",
        samples.NOMAD_TABLE.splitlines()[0]: "has a table without servers",
    }.items(),
)
def test_an_error_names_the_cause(text: str, cause: str) -> None:
    with pytest.raises(Unreadable) as error:
        read_output(text)
    assert str(error.value).startswith(cause)


def _etcd(*asked: int, leader: int) -> Observed:
    """Five members, of which those `asked` answered."""
    members = [{"ID": id, "name": f"e{id}", "peerURLs": [f"http://10.4.0.{id}:2380"]} for id in range(1, 6)]
    statuses = [{"Status": {"header": {"member_id": id}, **({"leader": leader} if leader else {})}} for id in asked]
    return merge([read_output(json.dumps({"members": members})), read_output(json.dumps(statuses))])


@pytest.mark.parametrize(
    ("asked", "leader", "up"),
    [
        ((1, 2, 3), 1, [True, True, True, False, False]),
        ((2,), 1, [True, True, None, None, None]),  # one endpoint: the others were not asked
        ((4, 5), 0, [False, False, False, True, True]),
    ],
)
def test_a_member_that_did_not_answer_is_never_simply_up(asked: tuple[int, ...], leader: int, up: list[bool]) -> None:
    assert [server.up for server in _etcd(*asked, leader=leader).servers] == up


def test_hexadecimal_ids_are_those_of_the_statuses() -> None:
    members = samples.ETCD_MEMBERS.replace('"ID": 17,', '"ID": "11",')
    assert merge([read_output(members), read_output(samples.ETCD_STATUS)]).servers[0].leader is True


def test_gossip_tells_which_servers_failed_when_there_is_no_leader() -> None:
    leaderless = samples.NOMAD_TABLE.replace("leader  ", "follower")
    tags = [
        {"id": id, "rpc_addr": f"10.1.0.{n}", "port": "4647", "build": "1.9.3"} for n, id in enumerate(samples.IDS, 1)
    ]
    nomad = [
        {"Name": f"oslo-{n}.north", "Addr": "10.1.0.9", "Port": 4648, "Status": "alive" if n == 3 else "failed"}
        | {"Tags": tag}
        for n, tag in enumerate(tags, 1)
    ]
    merged = merge([read_output(leaderless), read_output(json.dumps({"ServerRegion": "north", "Members": nomad}))])
    assert [(server.up, server.assumption) for server in merged.servers] == [(False, ""), (False, ""), (True, "")]
    unknown = merge([read_output(leaderless)])
    assert {(server.up, server.assumption) for server in unknown.servers} == {(False, "the cluster has no leader")}


def test_gossip_of_consul_has_clients_too() -> None:
    servers = [
        {"Name": f"rome{n}", "Addr": f"10.2.0.{n}", "Port": 8301, "Status": 4 if n == 2 else 1}
        | {"Tags": {"role": "consul", "id": id, "port": "8300", "build": "1.20.1:abc"}}
        for n, id in enumerate(samples.IDS, 1)
    ]
    client = {"Name": "web", "Addr": "10.2.0.9", "Port": 8301, "Status": 1, "Tags": {"role": "node", "id": "x"}}
    gossip = read_output(json.dumps([client, *servers]))
    assert [server.name for server in gossip.servers] == ["rome1", "rome2", "rome3"]
    merged = merge([read_output(samples.CONSUL_TABLE), gossip])
    assert [(server.up, server.version) for server in merged.servers] == [(n != 2, "1.20.1") for n in (1, 2, 3)]


def test_many_empty_lines_are_no_work() -> None:
    """For every line, the search for JSON went through all empty ones behind it."""
    with pytest.raises(Unreadable, match="is no output that raftsim knows"):
        read_output("\n" * (1 << 20) + "x")


_MEMBER_TITLES = "ID, STATUS, NAME, PEER ADDRS, CLIENT ADDRS, IS LEARNER"
_STATUS_TITLES = "ENDPOINT, ID, VERSION, DB SIZE, IS LEADER, IS LEARNER, RAFT TERM, RAFT INDEX, APPLIED, ERRORS"


@pytest.mark.parametrize("table", [False, True])
def test_etcdctl_without_json(table: bool) -> None:
    members, status = samples.ETCD_MEMBERS_SIMPLE, samples.ETCD_STATUS_SIMPLE
    if table:
        members, status = samples.as_table(_MEMBER_TITLES, members), samples.as_table(_STATUS_TITLES, status)
    merged = merge([read_output(f"$ etcdctl endpoint status\n{status}$ "), read_output(members)])
    assert [(one.name, one.leader, one.voter, one.up, one.version) for one in merged.servers] == [
        ("lima1", True, True, True, "3.5.17"),
        ("lima2", False, True, True, "3.5.17"),
        ("", None, False, False, ""),
    ]
    assert merged.servers[1].alarm == "memberID:17 alarm:NOSPACE"


def test_one_follower_of_etcd_does_not_tell_whether_there_is_a_leader() -> None:
    _, follower = samples.ETCD_STATUS_SIMPLE.splitlines()
    members = read_output(samples.ETCD_MEMBERS_SIMPLE)
    assert [one.up for one in merge([members, read_output(follower)]).servers] == [None, True, False]
    leaderless = read_output(f"{follower}, etcdserver: no leader")
    assert [one.up for one in merge([members, leaderless]).servers] == [False, True, False]


def test_the_members_of_nomad_complete_its_peers() -> None:
    merged = merge([read_output(samples.NOMAD_TABLE), read_output(samples.NOMAD_MEMBERS)])
    assert [(one.address, one.up, one.version) for one in merged.servers] == [
        ("10.1.0.1:4647", False, "1.9.3"),
        ("10.1.0.2:4647", True, "1.9.3"),
        ("10.1.0.3:4647", True, "1.9.3"),
    ]
    regions = samples.NOMAD_MEMBERS + samples.NOMAD_MEMBERS.partition("\n")[2].replace("north", "south")
    with pytest.raises(Unreadable, match="a leader for each of several regions"):
        merge([read_output(regions)])


def test_a_line_that_is_cut_off_hides_no_member() -> None:
    first, second, third = samples.ETCD_MEMBERS_SIMPLE.splitlines()
    with pytest.raises(Unreadable, match="line 2: this is no row of the table: 'ffff"):
        read_output("\n".join([first, second[:30], third]))


@pytest.mark.parametrize(("key", "value"), [("raftTerm", ":"), ("errors", 5), ("raftTerm", float("inf"))])
def test_a_field_of_another_type_counts_as_missing(key: str, value: object) -> None:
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
    if isinstance(document, dict) and document and draw(st.integers(0, 9)):
        key = draw(st.sampled_from(sorted(document)))
        return {**document, key: changed(document[key], draw)}
    if isinstance(document, list) and document and draw(st.integers(0, 9)):
        number = draw(st.integers(0, len(document) - 1))
        return [*document[:number], changed(document[number], draw), *document[number + 1 :]]
    return draw(VALUES)


@st.composite
def documents(draw: st.DrawFn) -> Any:
    document = draw(st.sampled_from(DOCUMENTS))
    for _ in range(draw(st.integers(1, 3))):
        document = changed(document, draw)
    return document


@given(documents())
def test_changed_json(document: Any) -> None:
    try:
        text = twin_of(read_document(document), "mine", "saved.json")
    except Unreadable:
        return
    parse(text, "mine.yaml")


@given(st.text(), st.sampled_from([samples.NOMAD_TABLE, samples.VAULT_TABLE, ""]), st.integers(0, 400))
def test_changed_text(added: str, table: str, at: int) -> None:
    try:
        text = twin_of(read_output(table[:at] + added + table[at:]), "mine", added)
    except Unreadable:
        return
    parse(text, "mine.yaml")


@pytest.mark.parametrize("word", ["true", "yes", "null", "on"])
def test_a_server_whose_name_is_a_word_of_yaml(word: str) -> None:
    document = {"Servers": [{"ID": samples.IDS[0], "Node": word, "Leader": True, "Voter": True}]}
    assert parse(twin_of(read_document(document), word, "saved.json"), "mine.yaml").name == word


@pytest.mark.parametrize("document", DOCUMENTS)
def test_the_documents_themselves_are_valid(document: Any) -> None:
    parse(twin_of(read_document(document), "mine", "saved.json"), "mine.yaml")
