"""`raftsim operator raft` against a scripted server: messages, output streams, and exit codes."""

import json
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest

from raftsim.cli.main import main
from tests.cli.scripted_server import scripted
from tests.cli.stub import Stub
from tests.cli.terminal import run, run_on_terminal

CONFIGURATION = "/v1/operator/raft/configuration"
PEER = "/v1/operator/raft/peer"
EMPTY_RESPONSE = b'HTTP/1.1 200 OK\r\nContent-Length: 14\r\n\r\n{"Servers":[]}'


def server(node: str, port: int, **other: Any) -> dict[str, Any]:
    address = f"127.0.0.1:{port}"
    known = {"Address": address, "ID": address, "Leader": False, "Node": node, "RaftProtocol": 2, "Voter": True}
    return {**known, **other}


TABLE = """\
Node       ID              Address         State     Voter  RaftProtocol
(unknown)  127.0.0.1:4667  127.0.0.1:4667  follower  true   unknown
n1.global  127.0.0.1:4647  127.0.0.1:4647  leader    true   2
n2.global  8a0e            127.0.0.1:4657  follower  false  3
"""
REPLY = {
    "Index": 9,
    "Servers": [
        server("n2.global", 4657, ID="8a0e", Voter=False, RaftProtocol="3"),
        server("n1.global", 4647, Leader=True),
        server("(unknown)", 4667, RaftProtocol="unknown"),
    ],
}


def test_peers_are_listed_by_node(stub: Stub) -> None:
    stub.on("GET", CONFIGURATION, REPLY)
    assert run("operator", "raft", "list-peers", NOMAD_ADDR=stub.address) == (0, TABLE, "")
    assert stub.asked == [("GET", CONFIGURATION)]


@pytest.mark.parametrize("dash", ["-", "--"])
def test_peers_as_json(stub: Stub, dash: str) -> None:
    stub.on("GET", CONFIGURATION, REPLY)
    code, out, err = run("operator", "raft", "list-peers", f"{dash}json", f"{dash}address={stub.address}")
    assert (code, err) == (0, "")
    assert out == json.dumps(REPLY, indent=4) + "\n"


def test_list_peers_with_a_template(stub: Stub) -> None:
    stub.on("GET", CONFIGURATION, REPLY)
    leader = "{{range .Servers}}{{if .Leader}}{{.Address}}{{end}}{{end}}"
    assert run("operator", "raft", "list-peers", f"-t={leader}", NOMAD_ADDR=stub.address) == (0, "127.0.0.1:4647\n", "")
    assert run("operator", "raft", "list-peers", "-t", leader, NOMAD_ADDR=stub.address).out == "127.0.0.1:4647\n"


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        (["-t={{.Index"], "template line 1: unclosed action: expected }}"),
        (["-t={{.Index.x}}"], "template line 1: can't evaluate field x in type int"),
        (["-t="], "the -t template is empty"),
        (["-json", "-t={{.}}"], "-json and -t can't be used together"),
        (["-t={{.}}", "-json"], "-json and -t can't be used together"),
    ],
)
def test_bad_template_is_an_error(stub: Stub, flags: list[str], message: str) -> None:
    stub.on("GET", CONFIGURATION, REPLY)
    error = f"Error formatting the data: {message}\n"
    assert run("operator", "raft", "list-peers", *flags, NOMAD_ADDR=stub.address) == (1, "", error)


@pytest.mark.parametrize("flag", ["-stale", "--stale", "-stale=true"])
def test_stale_is_sent(stub: Stub, flag: str) -> None:
    stub.on("GET", CONFIGURATION, REPLY)
    assert run("operator", "raft", "list-peers", flag, NOMAD_ADDR=stub.address).code == 0
    assert stub.asked == [("GET", f"{CONFIGURATION}?stale=true")]


def test_options_override_the_environment(stub: Stub) -> None:
    stub.on("GET", CONFIGURATION, REPLY)
    environment = {"NOMAD_ADDR": "http://127.0.0.1:1", "NOMAD_REGION": "east", "NOMAD_TOKEN": "one"}
    run("operator", "raft", "list-peers", "-address", stub.address, **environment)
    run("operator", "raft", "list-peers", "-address", stub.address, "-region=we st", "-token=two", **environment)
    assert [target for _, target in stub.asked] == [f"{CONFIGURATION}?region=east", f"{CONFIGURATION}?region=we+st"]
    assert [request.headers["X-Nomad-Token"] for request in stub.requests] == ["one", "two"]


@pytest.mark.parametrize(
    ("login", "in_address", "expected"),
    [
        ("ann:secret", "", "Basic YW5uOnNlY3JldA=="),
        ("ann:secret\r\n", "", "Basic YW5uOnNlY3JldA=="),
        ("ann", "", "Basic YW5uOg=="),
        ("bob:x", "ann:%73ecret@", "Basic YW5uOnNlY3JldA=="),
    ],
)
def test_proxy_receives_credentials(stub: Stub, login: str, in_address: str, expected: str) -> None:
    stub.on("GET", CONFIGURATION, REPLY)
    address = stub.address.replace("//", f"//{in_address}")
    run("operator", "raft", "list-peers", "-no-color", "-namespace=x", NOMAD_ADDR=f"{address}\r", NOMAD_HTTP_AUTH=login)
    assert [request.headers["Authorization"] for request in stub.requests] == [expected]


def test_unix_socket_address(socket_directory: Path) -> None:
    path = socket_directory / "api.sock"
    address = f"unix://{path}"
    refused = run("operator", "raft", "list-peers", NOMAD_ADDR=address)
    assert (refused.code, "No such file" in refused.err) == (1, True)
    with scripted([EMPTY_RESPONSE], path=str(path)) as (_, requests):
        assert run("operator", "raft", "list-peers", f"-address={address}").code == 0
    assert requests[0].decode().startswith(f"GET {CONFIGURATION} HTTP/1.1\r\nHost: 127.0.0.1")


@pytest.mark.integration
@pytest.mark.skipif(shutil.which("curl") is None, reason="curl isn't installed")
def test_dryrun_curl_command_uses_the_unix_socket(socket_directory: Path) -> None:
    path = str(socket_directory / "api.sock")
    with scripted([EMPTY_RESPONSE], path=path) as (address, requests):
        printed = run("operator", "api", "-dryrun", "-X=GET", f"-address={address}", CONFIGURATION).out
        assert subprocess.run(["sh", "-c", printed], check=True, capture_output=True, text=True).stdout
    assert requests[0].decode().startswith(f"GET {CONFIGURATION} HTTP/1.1\r\nHost: 127.0.0.1")


def test_empty_configuration_prints_only_the_header(stub: Stub) -> None:
    stub.on("GET", CONFIGURATION, {"Index": 0, "Servers": None})
    code, out, _ = run("operator", "raft", "list-peers", NOMAD_ADDR=stub.address)
    assert (code, out) == (0, "Node  ID  Address  State  Voter  RaftProtocol\n")


@pytest.mark.parametrize(
    ("status", "body", "error"),
    [
        (500, "No cluster leader", "Unexpected response code: 500 (No cluster leader)"),
        (403, " Permission denied\n", "Unexpected response code: 403 (Permission denied)"),
        (502, "", "Unexpected response code: 502"),
        (307, "", "Unexpected response code: 307"),
        (200, "<html>", "invalid JSON"),
        (200, "[]", "the response doesn't match Nomad's API"),
        (200, '{"Servers": [1]}', "the response doesn't match Nomad's API"),
    ],
)
def test_error_is_one_line_on_stderr(stub: Stub, status: int, body: str, error: str) -> None:
    stub.on("GET", CONFIGURATION, body, status)
    code, out, err = run("operator", "raft", "list-peers", NOMAD_ADDR=stub.address)
    assert (code, out) == (1, "")
    assert err.startswith("Failed to retrieve raft configuration: ")
    assert error in err
    assert err.count("\n") == 1


@pytest.mark.parametrize(
    ("flags", "target", "text"),
    [
        (["-peer-id=127.0.0.1:4667"], "id=127.0.0.1%3A4667", 'Removed peer with id "127.0.0.1:4667"\n'),
        (["--peer-id", 'a"b'], "id=a%22b", 'Removed peer with id "a\\"b"\n'),
        (["-peer-address=127.0.0.1:4667"], "address=127.0.0.1%3A4667", 'Removed peer with address "127.0.0.1:4667"\n'),
    ],
)
def test_remove_peer(stub: Stub, flags: list[str], target: str, text: str) -> None:
    stub.on("DELETE", PEER)
    assert run("operator", "raft", "remove-peer", *flags, NOMAD_ADDR=stub.address) == (0, text, "")
    assert stub.asked == [("DELETE", f"{PEER}?{target}")]


def test_remove_peer_by_address_in_raft_protocol_3(stub: Stub) -> None:
    """The server requires the ID, so the command looks it up."""
    stub.on("DELETE", f"{PEER}?address=127.0.0.1%3A4647", "not supported in the current raft protocol version", 400)
    stub.on("GET", CONFIGURATION, {"Index": 1, "Servers": [{"ID": "a-b", "Address": "127.0.0.1:4647"}]})
    stub.on("DELETE", f"{PEER}?id=a-b")
    args = ("operator", "raft", "remove-peer", "-peer-address=127.0.0.1:4647")
    assert run(*args, NOMAD_ADDR=stub.address) == (0, 'Removed peer with address "127.0.0.1:4647"\n', "")
    assert stub.asked[-1] == ("DELETE", f"{PEER}?id=a-b")
    stub.on("GET", CONFIGURATION, {"Index": 1, "Servers": []})
    assert 'no server has the address "127.0.0.1:4647"' in run(*args, NOMAD_ADDR=stub.address).err


def test_remove_peer_json_output(stub: Stub) -> None:
    stub.on("DELETE", PEER)
    _, out, _ = run("operator", "raft", "remove-peer", "-peer-id=x", "-json", NOMAD_ADDR=stub.address)
    assert json.loads(out) == {"Removed": {"ID": "x"}}


def test_failed_removal(stub: Stub) -> None:
    stub.on("DELETE", PEER, 'id "x" was not found in the Raft configuration', 500)
    assert run("operator", "raft", "remove-peer", "-peer-id=x", NOMAD_ADDR=stub.address) == (
        1,
        "",
        'Error removing peer: Unexpected response code: 500 (id "x" was not found in the Raft configuration)\n',
    )


@pytest.mark.parametrize(
    ("flags", "error"),
    [
        ([], "an address or id is required for the peer to remove"),
        (["-peer-id="], "an address or id is required for the peer to remove"),
        (["-peer-id=a", "-peer-address=b"], "cannot give both an address and id"),
    ],
)
def test_exactly_one_peer_option_is_required(stub: Stub, flags: list[str], error: str) -> None:
    expected = (1, "", f"Error removing peer: {error}\n")
    assert run("operator", "raft", "remove-peer", *flags, NOMAD_ADDR=stub.address) == expected
    assert not stub.requests


def test_remove_peer_rejects_a_real_nomad_server(stub: Stub) -> None:
    stub.raftsim = False
    stub.on("DELETE", PEER)
    stub.on("GET", CONFIGURATION, REPLY)
    code, out, err = run("operator", "raft", "remove-peer", "-peer-id=x", NOMAD_ADDR=stub.address)
    assert (code, out) == (1, "")
    assert "-allow-real-nomad" in err
    assert stub.asked == []
    assert run("operator", "raft", "list-peers", NOMAD_ADDR=stub.address).code == 0


def test_allow_real_nomad_permits_remove_peer(stub: Stub) -> None:
    stub.raftsim = False
    stub.on("DELETE", PEER)
    args = ("operator", "raft", "remove-peer", "-peer-id=x", "-allow-real-nomad")
    assert run(*args, NOMAD_ADDR=stub.address).code == 0
    assert [request.method for request in stub.requests] == ["DELETE"]


def test_hints_are_only_shown_in_a_terminal(stub: Stub) -> None:
    stub.on("DELETE", PEER, "No cluster leader", 500)
    args = ("operator", "raft", "remove-peer", "-peer-id=x")
    error = "Error removing peer: Unexpected response code: 500 (No cluster leader)\n"
    assert run(*args, NOMAD_ADDR=stub.address).err == error
    assert run_on_terminal(*args, NOMAD_ADDR=stub.address, NOMAD_CLI_SHOW_HINTS="0") == (1, error)
    code, shown = run_on_terminal(*args, NOMAD_ADDR=stub.address)
    assert code == 1
    assert shown.startswith(error + "Hint: this request requires a leader")


# add-peer, promote-peer, demote-peer, replace-peers

MEMBERS_PATH = "/v1/raftsim/members"
PREFIX = ("operator", "raft")
ADDRESS = "127.0.0.1:4677"
UUID = "11111111-1111-4111-8111-111111111111"
SERVERS = [
    {"id": f"127.0.0.1:{port}", "address": f"127.0.0.1:{port}", "name": name}
    for port, name in ((4647, "n1.global"), (4657, "n2.global"), (4667, "n3.global"), (4677, None))
]


@pytest.mark.parametrize(
    ("words", "change", "expected_output"),
    [
        (
            ("add-peer", f"-peer-address={ADDRESS}"),
            {"op": "non-voter", "address": ADDRESS},
            f'Added peer "{ADDRESS}" as a non-voter\n',
        ),
        (
            ("add-peer", f"-peer-address={ADDRESS}", f"-peer-id={UUID}"),
            {"op": "non-voter", "id": UUID, "address": ADDRESS},
            f'Added peer "{ADDRESS}" as a non-voter\n',
        ),
        (
            ("promote-peer", f"-peer-id={ADDRESS}"),
            {"op": "voter", "id": ADDRESS},
            f'Promoted peer with id "{ADDRESS}"\n',
        ),
        (
            ("demote-peer", f"-peer-address={ADDRESS}"),
            {"op": "non-voter", "address": ADDRESS},
            f'Demoted peer with address "{ADDRESS}"\n',
        ),
    ],
)
def test_add_promote_and_demote_peer(
    stub: Stub, words: tuple[str, ...], change: dict[str, str], expected_output: str
) -> None:
    stub.on("PUT", MEMBERS_PATH)
    stub.on("GET", MEMBERS_PATH, {"servers": SERVERS[:3]})
    assert run(*PREFIX, *words, NOMAD_ADDR=stub.address) == (0, expected_output, "")
    assert [json.loads(request.body) for request in stub.requests if request.body] == [{"changes": [change]}]


def test_add_peer_does_not_demote_a_voter(stub: Stub) -> None:
    stub.on("GET", MEMBERS_PATH, {"servers": [{"id": "[::1]:4647", "address": "[::1]:4647", "voter": True}]})
    outcome = run(*PREFIX, "add-peer", "-peer-address=[0::1]:4647", NOMAD_ADDR=stub.address)
    assert outcome == (0, 'Peer "[0::1]:4647" is already a voter\n', "")
    assert not any(request.body for request in stub.requests)


@pytest.mark.parametrize("is_voter", [False, True])
def test_promotion_with_wait_retries_until_the_outcome_is_final(
    stub: Stub, monkeypatch: pytest.MonkeyPatch, *, is_voter: bool
) -> None:
    stub.on("PUT", MEMBERS_PATH, "it's behind", 500)
    stub.on("GET", MEMBERS_PATH, {"servers": [{"id": "x", "address": ADDRESS, "voter": is_voter}]})
    monkeypatch.setattr("time.sleep", lambda _: stub.on("PUT", MEMBERS_PATH, "nothing was changed", 400))
    assert main([*PREFIX, "promote-peer", f"-address={stub.address}", "-wait", "-peer-id=x"]) == (0 if is_voter else 1)
    assert [method for method, _ in stub.asked] == ["PUT", "PUT", "GET"]


def test_replace_peers_sends_one_request(stub: Stub) -> None:
    stub.on("GET", MEMBERS_PATH, {"servers": SERVERS})
    stub.on("PUT", MEMBERS_PATH)
    words = ("replace-peers", "-old=n2", "-old=n3.global", f"-new={ADDRESS}")
    assert run(*PREFIX, *words, NOMAD_ADDR=stub.address) == (
        0,
        f"Removed: n2, n3.global. Promoted: {ADDRESS}\n",
        "",
    )
    assert json.loads(stub.requests[-1].body) == {
        "changes": [
            {"op": "voter", "id": ADDRESS},
            {"op": "remove", "id": "127.0.0.1:4657"},
            {"op": "remove", "id": "127.0.0.1:4667"},
        ]
    }


@pytest.mark.parametrize(
    ("words", "expected_output"),
    [
        (("add-peer",), "Error adding peer: an address is required for the peer to add\n"),
        (("promote-peer",), "Error promoting peer: an address or id is required for the peer\n"),
        (("demote-peer", "-peer-id=a", "-peer-address=b"), "Error demoting peer: cannot give both an address and id\n"),
        (("replace-peers",), "Error replacing peers: specify the peers to replace with -old and -new\n"),
    ],
)
def test_invalid_arguments_are_not_sent(stub: Stub, words: tuple[str, ...], expected_output: str) -> None:
    assert run(*PREFIX, *words, NOMAD_ADDR=stub.address) == (1, "", expected_output)
    assert stub.requests == []


def test_only_members_can_be_replaced(stub: Stub) -> None:
    stub.on("GET", MEMBERS_PATH, {"servers": SERVERS})
    expected_output = 'Error replacing peers: "n9" doesn\'t match exactly one member\n'
    assert run(*PREFIX, "replace-peers", "-old=n9", NOMAD_ADDR=stub.address) == (1, "", expected_output)


def test_lagging_server_is_rejected_with_a_reason(stub: Stub) -> None:
    why = f"request rejected, nothing was changed: {ADDRESS} is 30 entries behind, and its last contact was 0.010 s ago"
    stub.on("PUT", MEMBERS_PATH, why, status=500)
    expected_output = f"Error promoting peer: Unexpected response code: 500 ({why})\n"
    assert run(*PREFIX, "promote-peer", f"-peer-id={ADDRESS}", NOMAD_ADDR=stub.address) == (1, "", expected_output)


# compaction

COMPACTION_PATH = "/v1/raftsim/compaction"
COMMAND = ("operator", "raft", "compaction")
POLICY = {
    "snapshot_threshold_entries": 100,
    "snapshot_threshold_bytes": 1000,
    "trailing_entries": 10,
    "trailing_bytes": 99,
}
SHOWN = """\
Policy                      Value
snapshot_threshold_entries  100
snapshot_threshold_bytes    1000
trailing_entries            10
trailing_bytes              99
"""


def test_compaction_shows_the_policy(stub: Stub) -> None:
    stub.on("GET", COMPACTION_PATH, POLICY)
    assert run(*COMMAND, NOMAD_ADDR=stub.address) == (0, SHOWN, "")
    assert stub.asked == [("GET", COMPACTION_PATH)]


def test_compaction_updates_only_the_given_options(stub: Stub) -> None:
    stub.on("PUT", COMPACTION_PATH, POLICY)
    code, out, err = run(*COMMAND, "-threshold-entries=100", "-trailing-entries=0", "-json", NOMAD_ADDR=stub.address)
    assert (code, json.loads(out), err) == (0, POLICY, "")
    assert json.loads(stub.requests[-1].body) == {"snapshot_threshold_entries": 100, "trailing_entries": 0}


@pytest.mark.parametrize("word", ["many", "-1", "1.5", "\u0663"])
def test_invalid_numbers_are_not_sent(stub: Stub, word: str) -> None:
    code, out, err = run(*COMMAND, f"-threshold-bytes={word}", NOMAD_ADDR=stub.address)
    assert (code, out) == (1, "")
    assert err.startswith("-threshold-bytes must be a whole number")
    assert stub.requests == []


def test_compaction_server_error(stub: Stub) -> None:
    stub.on("PUT", COMPACTION_PATH, "trailing_entries must be between 0 and 9", status=400)
    expected_output = (
        "Error changing the policy: Unexpected response code: 400 (trailing_entries must be between 0 and 9)\n"
    )
    assert run(*COMMAND, "-trailing-entries=99", NOMAD_ADDR=stub.address) == (1, "", expected_output)


def test_removal_by_name_points_to_the_list_of_ids(stub: Stub) -> None:
    stub.on("DELETE", PEER, 'id "n1" was not found in the Raft configuration', 500)
    code, output = run_on_terminal("operator", "raft", "remove-peer", "-peer-id=n1", NOMAD_ADDR=stub.address)
    assert code == 1
    assert "raftsim operator raft list-peers" in output


NAMED = [
    {"id": "a", "address": "10.0.0.1:4647", "name": "n1.global"},
    {"id": "b", "address": "10.0.0.2:4647", "name": "twin.global"},
    {"id": "c", "address": "10.0.0.3:4647", "name": "twin.global"},
]


@pytest.mark.parametrize("name", ["n1", "n1.global"])
def test_peer_is_removed_by_name(stub: Stub, name: str) -> None:
    stub.on("GET", "/v1/raftsim/members", {"servers": NAMED})
    stub.on("DELETE", PEER, None)
    assert run("operator", "raft", "remove-peer", name, NOMAD_ADDR=stub.address).out == 'Removed peer with id "a"\n'


@pytest.mark.parametrize("verb", ["add-peer", "promote-peer", "demote-peer", "remove-peer", "transfer-leadership"])
@pytest.mark.parametrize(
    ("arguments", "message"),
    [(["n9"], 'no server named "n9"'), (["twin"], "several members"), (["n1", "-peer-id=b"], "either a name")],
)
def test_name_must_select_one_peer(stub: Stub, verb: str, arguments: list[str], message: str) -> None:
    stub.on("GET", "/v1/raftsim/members", {"servers": NAMED})
    code, _, err = run("operator", "raft", verb, *arguments, NOMAD_ADDR=stub.address)
    assert (code, message in err) == (1, True)
    assert {method for method, _ in stub.asked} <= {"GET"}
