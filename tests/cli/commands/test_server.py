"""`raftsim server members` and `agent-info` against a scripted server: messages, streams, and exit codes."""

import json
from typing import Any

import pytest

from tests.cli.stub import Stub
from tests.cli.terminal import run

MEMBERS, LEADER, SELF = "/v1/agent/members", "/v1/status/leader", "/v1/agent/self"
JOIN, FORCE_LEAVE = "/v1/agent/join", "/v1/agent/force-leave"


def member(name: str, port: int, status: str = "alive", host: str = "127.0.0.1", **tags: str) -> dict[str, Any]:
    own = {"build": "0.1.0", "dc": "dc1", "port": str(port), "raft_vsn": "2", "region": "global"}
    return {
        "Addr": host,
        "Name": name,
        "Port": port,
        "ProtocolCur": 2,
        "Status": status,
        "Tags": {**own, **tags},
    }


REPLY = {
    "Members": [
        member("n3.global", 4667, "failed", dc="dc0"),
        member("n2.global", 4657, host="::1"),
        member("(unknown)", 4677, "failed", build="", raft_vsn="3"),
        member("n1.global", 4647),
    ],
    "ServerName": "n1",
}
TABLE = """\
Name       Address    Port  Status  Leader  Raft Version  Build  Datacenter  Region
n3.global  127.0.0.1  4667  failed  false   2             0.1.0  dc0         global
(unknown)  127.0.0.1  4677  failed  false   3                    dc1         global
n1.global  127.0.0.1  4647  alive   false   2             0.1.0  dc1         global
n2.global  ::1        4657  alive   true    2             0.1.0  dc1         global
"""
ALONE = {"Members": [member("n1.global", 4647)]}
VERBOSE = """\
Name       Address    Port  Status  Leader  Protocol  Raft Version  Build  Datacenter  Region  Tags
n1.global  127.0.0.1  4647  alive   true    2         2             0.1.0  dc1         global  \
build=0.1.0,dc=dc1,port=4647,raft_vsn=2,region=global
"""


def test_members_are_listed_by_region_datacenter_and_name(stub: Stub) -> None:
    stub.on("GET", MEMBERS, REPLY)
    stub.on("GET", LEADER, '"[::1]:4657"')
    assert run("server", "members", NOMAD_ADDR=stub.address) == (0, TABLE, "")
    assert stub.asked == [("GET", MEMBERS), ("GET", f"{LEADER}?region=global")]


@pytest.mark.parametrize("flag", ["-verbose", "--verbose", "-detailed"])
def test_verbose_members_include_protocol_and_tags(stub: Stub, flag: str) -> None:
    stub.on("GET", MEMBERS, ALONE)
    stub.on("GET", LEADER, '"127.0.0.1:4647"')
    assert run("server", "members", flag, NOMAD_ADDR=stub.address) == (0, VERBOSE, "")


def test_members_json_is_sorted_and_marks_the_leader(stub: Stub) -> None:
    stub.on("GET", MEMBERS, REPLY)
    stub.on("GET", LEADER, '"[::1]:4657"')
    code, out, err = run("server", "members", "-json", NOMAD_ADDR=stub.address)
    found = [(member["Name"], member["Status"], member["Tags"]["Leader"]) for member in json.loads(out)]
    assert (code, err) == (0, "")
    assert found == [
        ("n3.global", "failed", "false"),
        ("(unknown)", "failed", "false"),
        ("n1.global", "alive", "false"),
        ("n2.global", "alive", "true"),
    ]


def test_members_json_works_without_a_leader(stub: Stub) -> None:
    stub.on("GET", MEMBERS, ALONE)
    stub.on("GET", LEADER, "No cluster leader", 500)
    only = member("n1.global", 4647, Leader="false")
    assert run("server", "members", "-json", NOMAD_ADDR=stub.address) == (0, json.dumps([only], indent=4) + "\n", "")


def test_members_prints_the_table_and_fails_without_a_leader(stub: Stub) -> None:
    stub.on("GET", MEMBERS, REPLY)
    stub.on("GET", LEADER, "No cluster leader", 500)
    code, out, err = run("server", "members", NOMAD_ADDR=stub.address)
    assert (code, out) == (1, TABLE.replace("true ", "false") + "\n")
    assert err == (
        "Error determining leaders: 1 error occurred:\n"
        '\t* Region "global": Unexpected response code: 500 (No cluster leader)\n\n'
    )


@pytest.mark.parametrize(
    ("command", "path", "prefix"),
    [
        (("server", "members"), MEMBERS, "Error querying servers"),
        (("agent-info",), SELF, "Error querying agent info"),
    ],
)
@pytest.mark.parametrize(
    ("status", "body", "error"),
    [
        (403, "Permission denied", "Unexpected response code: 403 (Permission denied)"),
        (200, "[]", "the response doesn't match Nomad's API"),
        (200, '{"Members": [{"Tags": 1}], "stats": {"raft": 1}}', "the response doesn't match Nomad's API"),
    ],
)
def test_error_is_one_line_on_stderr(
    stub: Stub, command: tuple[str, ...], path: str, prefix: str, status: int, body: str, error: str
) -> None:
    stub.on("GET", path, body, status)
    assert run(*command, NOMAD_ADDR=stub.address) == (1, "", f"{prefix}: {error}\n")


@pytest.mark.parametrize("command", [("server", "members"), ("agent-info",)])
def test_extra_arguments_are_rejected(command: tuple[str, ...]) -> None:
    code, out, err = run(*command, "extra")
    assert (code, out) == (1, "")
    assert err.startswith("This command takes no arguments\n")


INFO = {"config": {}, "stats": {"raft": {"term": "3", "applied_index": "16"}, "nomad": {"server": "true"}}}


def test_agent_info_is_sorted(stub: Stub) -> None:
    stub.on("GET", SELF, INFO)
    expected = "nomad\n  server = true\nraft\n  applied_index = 16\n  term = 3\n"
    assert run("agent-info", NOMAD_ADDR=stub.address) == (0, expected, "")


def test_agent_info_as_json(stub: Stub) -> None:
    stub.on("GET", SELF, INFO)
    assert run("agent-info", "-json", NOMAD_ADDR=stub.address) == (0, json.dumps(INFO, indent=4) + "\n", "")


def joined(count: int, error: str = "", warning: str = "") -> dict[str, Any]:
    return {"error": error, "num_joined": count, "warning": warning}


def test_join_reports_the_server_count(stub: Stub) -> None:
    stub.on("PUT", JOIN, joined(2))
    assert run("server", "join", "a:1", "b:2", NOMAD_ADDR=stub.address) == (0, "Joined 2 servers successfully\n", "")
    assert stub.asked[-1] == ("PUT", f"{JOIN}?address=a%3A1&address=b%3A2")
    stub.on("PUT", JOIN, joined(1, warning="beware"))
    message = "Joined 1 servers successfully but got warning: beware\n"
    assert run("server", "join", "a:1", NOMAD_ADDR=stub.address) == (0, message, "")


def test_join_errors(stub: Stub) -> None:
    stub.on("PUT", JOIN, joined(0, "1 error occurred:\n\t* failed to reach a:1\n\n"))
    code, out, err = run("server", "join", "a:1", NOMAD_ADDR=stub.address)
    assert (code, out) == (1, "")
    assert err.startswith("Error joining: failed joining: 1 error occurred:\n\t* failed to reach a:1\n")
    code, _, err = run("server", "join", NOMAD_ADDR=stub.address)
    assert (code, err.splitlines()[0]) == (1, "This command takes at least one argument: <addr>...")


def test_force_leave_is_silent(stub: Stub) -> None:
    stub.on("PUT", FORCE_LEAVE, None)
    assert run("server", "force-leave", "n1.global", NOMAD_ADDR=stub.address) == (0, "", "")
    assert stub.asked[-1] == ("PUT", f"{FORCE_LEAVE}?node=n1.global")
    assert run("server", "force-leave", "-prune", "n1.global", NOMAD_ADDR=stub.address) == (0, "", "")
    assert stub.asked[-1] == ("PUT", f"{FORCE_LEAVE}?node=n1.global&prune=1")
    code, _, err = run("server", "force-leave", NOMAD_ADDR=stub.address)
    assert (code, err.splitlines()[0]) == (1, "This command takes one argument: <node>")


def test_force_leave_error(stub: Stub) -> None:
    stub.on("PUT", FORCE_LEAVE, "timed out broadcasting node removal", status=500)
    message = "Error force-leaving server n1: Unexpected response code: 500 (timed out broadcasting node removal)\n"
    assert run("server", "force-leave", "n1", NOMAD_ADDR=stub.address) == (1, "", message)
