"""`raftsim why` against a scripted server: streams and exit codes. test_explain_status.py checks the sentences."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest

from raftsim.agent.startup_text import STOPPING_PREFIX
from tests.cli.stub import Stub
from tests.cli.terminal import run
from tests.ops.why.test_status_reasons import N2, status

PATH = "/v1/raftsim/status"


def answers(stub: Stub, found: dict[str, Any]) -> None:
    """Let the server give this status. All members have its address, since the command may ask them, too."""
    for server in found["configuration"]["servers"]:
        server["address"] = urlsplit(stub.address).netloc
    stub.on("GET", PATH, found)


def test_nothing_is_wrong(stub: Stub) -> None:
    answers(stub, status())
    told = "n1 leads, 3 of 3 voters run. Nothing is wrong; 1 more may fail.\n"
    assert run("why", NOMAD_ADDR=stub.address) == (0, told, "")


def test_a_voter_that_was_not_heard_since_the_call_is_waited_for(stub: Stub) -> None:
    for heard_s, once in ((0.0, True), (0.3, False)):
        answers(stub, status() | {"followers": [{"id": N2, "match_index": 7, "last_contact_s": heard_s}]})
        stub.requests.clear()
        assert run("why", NOMAD_ADDR=stub.address).code == 0
        assert (len(stub.requests) == 1) == once


def test_the_verdict_comes_before_the_reasons(stub: Stub) -> None:
    found = status(cannot_lead={N2: "it was last heard 9.0 s ago"})
    found["configuration"]["servers"][1]["alive"] = False
    answers(stub, found)
    code, out, err = run("why", NOMAD_ADDR=stub.address)
    first, *rest = out.splitlines()
    assert (code, err) == (0, "")
    state = "n1 leads, 2 of 3 voters answer. Without n2, the next failure stops the cluster."
    assert first.startswith(f"{state} Start n2; ")
    assert rest == ["n2.global could not be elected: it was last heard 9.0 s ago."]
    told = json.loads(run("why", "-json", NOMAD_ADDR=stub.address).out)
    assert told == {"Server": "n1.global", "Subject": "", "Verdict": first, "Reasons": rest}


@pytest.mark.slow
def test_a_follower_does_not_say_that_all_is_well_when_its_leader_gives_no_answer(stub: Stub) -> None:
    answers(stub, status("follower", N2))
    told = "n2 leads, 3 of 3 voters run. n2 gave no answer, so only the view of n1 is known. Look again: raftsim why\n"
    assert run("why", NOMAD_ADDR=stub.address).out.startswith(told)


def test_the_status_of_the_leader_is_fetched(stub: Stub) -> None:
    answers(stub, status("follower", N2))
    stub.on("GET", f"{PATH}?leader=true", status())
    told = "Nothing waits: every entry up to 7 is committed.\n"
    assert run("why", "commit", NOMAD_ADDR=stub.address) == (0, told, "")
    assert [entry.target for entry in stub.requests] == [PATH, f"{PATH}?leader=true"]


@pytest.mark.parametrize(
    ("subject", "told"),
    [
        ("leader", "n1.global leads in term 3."),
        ("commit", "Nothing waits: every entry up to 7 is committed."),
        ("change", "No membership change has to wait."),
        ("n2", "n2.global could be elected."),
        ("autopilot", "All 2 servers are healthy; the cluster can lose 0."),
    ],
)
def test_subjects(stub: Stub, subject: str, told: str) -> None:
    answers(stub, status())
    assert run("why", subject, NOMAD_ADDR=stub.address) == (0, f"{told}\n", "")


def test_json(stub: Stub) -> None:
    answers(stub, status())
    code, out, err = run("why", "-json", "leader", NOMAD_ADDR=stub.address)
    assert (code, err) == (0, "")
    assert json.loads(out) == {"Server": "n1.global", "Subject": "leader", "Reasons": ["n1.global leads in term 3."]}


def test_an_unknown_member(stub: Stub) -> None:
    answers(stub, status())
    assert run("why", "n9", NOMAD_ADDR=stub.address) == (1, "", 'No member, or more than one, is called "n9"\n')


@pytest.mark.parametrize("answer", [{}, {"id": "x"}, {"id": "x", "configuration": 3}])
def test_an_answer_that_is_no_status(stub: Stub, answer: object) -> None:
    stub.on("GET", PATH, answer)
    code, out, err = run("why", NOMAD_ADDR=stub.address)
    assert (code, out) == (1, "")
    assert err.startswith("Error reading the status: the answer is not the status of a raftsim server: ")


@pytest.mark.slow
@pytest.mark.live
def test_a_local_cluster_of_which_no_member_answers(tmp_path: Path) -> None:
    home = {"RAFTSIM_HOME": str(tmp_path)}
    ports = ("-http-port=0", "-rpc-port=0")
    started = run("cluster", "start", "-name=c", "-nodes=1", *ports, **home)
    try:
        address = started.out.rpartition("NOMAD_ADDR=")[2].strip()
        assert run("cluster", "node", "add", **home).code == 0  # it waits for a member, and is none
        assert run("cluster", "node", "kill", "n1", **home).code == 0
        told = "No member of the cluster answers: n1 is dead. To bring it back: raftsim cluster start -name=c\n"
        assert run("why", NOMAD_ADDR=address, **home) == (1, "", told)
        with (tmp_path / "clusters" / "c" / "n1" / "agent.log").open("a") as log:
            log.write(f"{STOPPING_PREFIX}No space left on device\n")
        assert "n1 is dead. n1 stopped: No space left on device. To bring" in run("why", NOMAD_ADDR=address, **home).err
    finally:
        run("cluster", "destroy", "-name=c", **home)


@pytest.mark.slow
@pytest.mark.live
def test_the_others_of_a_local_cluster_answer_for_a_server_that_is_down_or_cut_off(tmp_path: Path) -> None:
    home = {"RAFTSIM_HOME": str(tmp_path)}
    started = run("cluster", "start", "-name=c", "-http-port=0", "-rpc-port=0", **home)
    try:
        home["NOMAD_ADDR"] = started.out.rpartition("NOMAD_ADDR=")[2].strip()
        asked = "n1"  # the address is that of the first server
        assert run("cluster", "node", "isolate", asked, **home).code == 0
        assert "raftsim cluster heal" in run("why", **home).out
        assert run("cluster", "heal", **home).code == 0
        assert run("cluster", "node", "kill", asked, **home).code == 0
        assert re.search(r"n[23].* leads in term ", run("why", "leader", **home).out)
    finally:
        run("cluster", "destroy", "-name=c", **home)
