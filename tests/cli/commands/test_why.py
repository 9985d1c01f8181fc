"""Test the output streams and exit codes of `raftsim why`. tests/ops/why checks the diagnoses."""

import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest

from raftsim.base.log_markers import STOPPING_PREFIX
from raftsim.cli.main import main
from raftsim.cli.printing.why_output import format_diagnosis
from raftsim.ops.why.diagnosis import diagnose
from raftsim.server.peer_messages import PEER_PROTOCOL
from tests.cli.stub import Stub
from tests.cli.terminal import run
from tests.ops.why.test_status_reasons import N1, N2, N3, N4, status
from tests.products.offline import go_offline
from tests.products.survey_json import load_survey

PATH = "/v1/raftsim/status"
Why = Callable[..., tuple[int, str]]


def serve(stub: Stub, document: dict[str, Any]) -> None:
    """Respond with this status. All members get the stub's address, because the command may contact them."""
    for server in document["configuration"]["servers"]:
        server["address"] = urlsplit(stub.address).netloc
    stub.on("GET", PATH, document)


def leader_status(n2_contact_s: float = 0.0, **reasons: Any) -> dict[str, Any]:
    """Return the status of a leader that's in contact with all followers, except possibly n2."""
    contacts = {N2: n2_contact_s, N3: 0.0, N4: 0.0}
    document = status(**reasons)
    document["configuration"]["servers"][1]["alive"] = n2_contact_s < 1
    followers = [{"id": id, "match_index": 7, "last_contact_s": contact_s} for id, contact_s in contacts.items()]
    passed = {"lost": 0, "age_s": 0.0, "sync_s": 0.001, "waiting_s": 0.0, "error": ""}
    results = [{"id": id, **passed} for id in (N1, *contacts)]
    document["why"]["probes"] = {"limit_s": 0.5, "burst": 16, "too_old": [], "servers": results}
    return document | {"followers": followers, "peer_protocol": PEER_PROTOCOL}


@pytest.fixture
def why(stub: Stub, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Why:
    """Run the command against the stub without waiting, and return its exit code and output."""
    go_offline(monkeypatch)

    def run_why(*flags: str) -> tuple[int, str]:
        return main(["why", f"-address={stub.address}", *flags]), capsys.readouterr().out

    return run_why


def test_healthy_cluster(stub: Stub) -> None:
    serve(stub, leader_status())
    expected = "Healthy: leader n1, 3/3 voters up, tolerates 1 failure\n"
    assert run("why", "-check", NOMAD_ADDR=stub.address) == (0, expected, "")


def test_why_waits_for_contact_with_every_voter(stub: Stub, why: Why) -> None:
    for contact_s, needs_another_round in ((0.0, False), (0.9, True)):
        serve(stub, leader_status(contact_s))
        stub.requests.clear()
        assert why("-check")[0] == 0
        # The second round looks for the followers' APIs.
        assert (sum(request.target == f"{PATH}?probe=true" for request in stub.requests) > 2) == needs_another_round


def test_degraded_cluster_output(stub: Stub, why: Why) -> None:
    serve(stub, leader_status(9.0, cannot_lead={N2: "it hasn't responded for 9.0 s"}))
    verdict = "Degraded: leader n1, 2/3 voters reachable, no fault tolerance"
    reason = "n2.global can't be elected: it hasn't responded for 9.0 s."
    code, out = why()
    assert code == 0
    assert out.startswith(f"{verdict}\n\nn2 isn't responding.\n")
    assert reason not in out  # It would repeat the finding.

    code, out = why("-json", "-check")
    document = json.loads(out)
    (finding,) = document.pop("Findings")
    assert [server["State"] for server in document.pop("Servers")] == ["leader", "unreachable", "follower", "follower"]
    assert (code, finding["Class"], finding["Servers"], finding["Confidence"]) == (1, "unreachable", [N2], "symptom")
    assert [(step["Destructive"], bool(step["Condition"])) for step in finding["Steps"]] == [
        (False, False),
        (True, True),
    ]
    assert document.pop("Next")["Label"] == finding["Steps"][0]["Description"]
    assert document == {
        "Repair": {"Steps": finding["Steps"][:1], "Fallbacks": finding["Steps"][1:]},
        "Server": "n1.global",
        "Subject": "",
        "Verdict": f"{verdict}. n2 isn't responding.",
        "Reasons": [reason],
        "Health": "degraded",
        "Writable": "yes",
        "Leader": N1,
        "Tolerance": 0,
        "CommitObserved": False,
        "Notes": [],
        "SeenFrom": [stub.address],
    }


def test_printed_commands_repeat_connection_options_but_not_the_token(stub: Stub, why: Why) -> None:
    serve(stub, leader_status(9.0))
    stub.on("DELETE", "/v1/operator/raft/peer", "")
    _, out = why("-region=global", "-tls-skip-verify", "-token=secret")
    _, *command = out.splitlines()[-1].split()
    assert "secret" not in out
    assert "-tls-skip-verify=true" in command
    assert main(command) == 0
    assert "region=global" in stub.requests[-1].target


def test_health_is_unknown_from_a_follower_alone(stub: Stub, why: Why) -> None:
    serve(stub, status("follower", N2))
    code, out = why("-check")
    assert (code, out.splitlines()[0]) == (3, f"Unknown, as seen from {stub.address}")


def test_check_exits_with_2_in_an_outage(stub: Stub, why: Why) -> None:
    serve(stub, leader_status(uncommitted={"first": 8, "last": 8, "missing": [N2, N3]}) | {"last_log_index": 8})
    assert why("-check")[0] == 2


def test_check_never_exits_with_1_for_an_error(stub: Stub, why: Why) -> None:
    stub.on("GET", PATH, "broken", status=500)
    assert (why()[0], why("-check")[0], why("-check", "leader")[0]) == (1, 3, 3)
    code, out = why("-json")
    assert (code, json.loads(out)["Health"]) == (1, "unknown")


@pytest.mark.parametrize("flag", ["-address=http://[", "-address=http://127.0.0.1:port", "-token=a\x01b"])
def test_check_exits_with_3_for_a_malformed_option(flag: str, why: Why) -> None:
    assert (why(flag)[0], why("-check", flag)[0]) == (1, 3)


def test_status_from_another_region_is_rejected(stub: Stub, why: Why) -> None:
    serve(stub, leader_status())
    assert why("-region=global")[0] == 0
    assert why("-region=west") == (1, "")


def test_observations_can_be_recorded(stub: Stub, why: Why, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    serve(stub, leader_status())
    monkeypatch.setenv("RAFTSIM_WHY_RECORD", str(tmp_path / "survey.json"))
    _, out = why("-token=secret")
    recorded = (tmp_path / "survey.json").read_text()
    assert "secret" not in recorded
    assert format_diagnosis(diagnose(load_survey(recorded))) + "\n" == out


def test_leader_status_is_fetched(stub: Stub) -> None:
    serve(stub, status("follower", N2))
    stub.on("GET", f"{PATH}?leader=true", status())
    message = "All entries up to 7 are committed.\n"
    assert run("why", "commit", NOMAD_ADDR=stub.address) == (0, message, "")
    assert [entry.target for entry in stub.requests[1:]] == [f"{PATH}?probe=true", f"{PATH}?leader=true"]


@pytest.mark.parametrize(
    ("subject", "message"),
    [
        ("leader", "n1.global is the leader in term 3."),
        ("commit", "All entries up to 7 are committed."),
        ("change", "Nothing is blocking membership changes."),
        ("n2", "n2.global can be elected."),
        ("autopilot", "All 2 servers are healthy. Failure tolerance: 0."),
    ],
)
def test_subjects(stub: Stub, subject: str, message: str) -> None:
    serve(stub, status())
    assert run("why", subject, NOMAD_ADDR=stub.address) == (0, f"{message}\n", "")


def test_json(stub: Stub) -> None:
    serve(stub, status())
    code, out, err = run("why", "-json", "leader", NOMAD_ADDR=stub.address)
    assert (code, err) == (0, "")
    assert json.loads(out) == {
        "Server": "n1.global",
        "Subject": "leader",
        "Reasons": ["n1.global is the leader in term 3."],
    }


def test_unknown_member_is_rejected(stub: Stub) -> None:
    serve(stub, status())
    code, out, err = run("why", "n9", NOMAD_ADDR=stub.address)
    assert (code, out) == (1, "")
    assert '"n9"' in err


@pytest.mark.parametrize("response", [{}, {"id": "x"}, {"id": "x", "configuration": 3}])
def test_malformed_status_is_an_error(stub: Stub, response: object) -> None:
    stub.on("GET", PATH, response)
    code, out, err = run("why", NOMAD_ADDR=stub.address)
    assert (code, out) == (1, "")
    assert err.startswith(f"Error reading the status: {stub.address} sent a malformed response: ")


@pytest.mark.parametrize("n2_contact_s", [0.0, 9.0])
@pytest.mark.parametrize("key", sorted(status()["why"]))
def test_incomplete_status_has_no_traceback(stub: Stub, why: Why, key: str, n2_contact_s: float) -> None:
    document = leader_status(n2_contact_s)
    del document["why"][key]
    serve(stub, document)
    assert why()[0] in (0, 1)


def test_server_waiting_to_join_is_diagnosed(stub: Stub, why: Why) -> None:
    document = status("follower", None)
    document["configuration"]["servers"] = []
    serve(stub, document)
    assert why()[0] == 0


@pytest.mark.integration
@pytest.mark.live
def test_local_cluster_is_diagnosed_with_all_members_down(tmp_path: Path) -> None:
    home = {"RAFTSIM_HOME": str(tmp_path)}
    ports = ("-http-port=0", "-rpc-port=0")
    started = run("cluster", "start", "-name=c", "-nodes=1", *ports, **home)
    try:
        address = started.out.rpartition("NOMAD_ADDR=")[2].strip()
        assert run("cluster", "node", "add", **home).code == 0  # the new server isn't a member yet
        assert run("cluster", "node", "kill", "n1", **home).code == 0
        assert "n1 is down.\n" in run("why", NOMAD_ADDR=address, **home).out
        with (tmp_path / "clusters" / "c" / "n1" / "agent.log").open("a") as log:
            log.write(f"{STOPPING_PREFIX}No space left on device\n")
        assert "n1 stopped: No space left on device." in run("why", NOMAD_ADDR=address, **home).out
    finally:
        run("cluster", "destroy", "-name=c", **home)


@pytest.mark.integration
@pytest.mark.live
def test_why_falls_back_to_other_local_servers(tmp_path: Path) -> None:
    home = {"RAFTSIM_HOME": str(tmp_path)}
    started = run("cluster", "start", "-name=c", "-http-port=0", "-rpc-port=0", **home)
    try:
        home["NOMAD_ADDR"] = started.out.rpartition("NOMAD_ADDR=")[2].strip()
        queried = "n1"  # NOMAD_ADDR points to the first server
        assert run("cluster", "node", "isolate", queried, **home).code == 0
        assert "raftsim cluster heal" in run("why", **home).out
        assert run("cluster", "heal", **home).code == 0
        assert run("cluster", "node", "kill", queried, **home).code == 0
        assert re.search(r"n[23].* is the leader in term ", run("why", "leader", **home).out)
    finally:
        run("cluster", "destroy", "-name=c", **home)


def test_two_voter_cluster_is_advised_to_add_a_third(stub: Stub, why: Why) -> None:
    document = leader_status()
    del document["configuration"]["servers"][2:], document["followers"][1:]
    serve(stub, document)
    assert "third voter" in why()[1]
