"""The `intercept` step, which aims a fault at one HTTP request."""

import asyncio
import json
import re
import shlex
import sys
from http.client import HTTPConnection

import pytest
from hypothesis import given, settings

from raftsim.cli.main import main
from raftsim.faults.fault import Needs
from raftsim.faults.request_menu import MENU
from raftsim.local_cluster.clear_faults import clear_faults
from raftsim.local_cluster.faults_in_effect import faults_in_effect
from raftsim.scenario import BadScenario, Cluster, TargetError
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.simulated_only import only_simulated
from raftsim.scenario.live_runner import run_live
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.step_parser import require_live_support
from raftsim.scenario.steps.run_report import PASS, VACUOUS
from raftsim.scenario.steps.scenario_parts import fault_kinds
from raftsim.testing import VacuousTestWarning, clusters, simulate
from raftsim.testing.failure_report import last_events, recorded
from raftsim.trace.file import TraceReader
from raftsim.trace.timeline.read_faults import Faults
from tests.depth import scaled
from tests.docs.tables import REFERENCE

PUT = "PUT /v1/var/a"
LOST_RESPONSE = "was handled, and the connection was reset before the response (lose-response)"
WRITE = {"put": "/v1/var/a", "send": {"Items": {"value": "1"}}}


def scenario(*steps, **head):
    return parse(json.dumps({"name": "x", **head, "steps": [{"until": {"leader": "one"}}, *steps]}), "x.yaml")


def send(cluster, method="PUT", path="/v1/var/a", *, via="leader", timeout_s=30):
    """Send one request, and return its status or the type of its error."""
    connection = HTTPConnection(cluster.http_address(via).removeprefix("http://"), timeout=timeout_s)
    try:
        connection.request(method, path, json.dumps(WRITE["send"]) if method == "PUT" else None)
        return connection.getresponse().status
    except OSError as error:
        return type(error)
    finally:
        connection.close()


def lose_requests_and_responses(cluster):
    cluster.intercept(PUT, fault="lose-request")
    assert send(cluster, "GET") == 404
    assert send(cluster, path="/v1/var/a?namespace=default") is ConnectionResetError
    assert send(cluster, "GET") == 404

    cluster.intercept(PUT)
    assert send(cluster) is ConnectionResetError
    assert send(cluster, "GET") == 200
    assert send(cluster) == 200

    cluster.intercept(PUT, nth=3)
    cluster.intercept(PUT, nth=3)
    results = [send(cluster, via=name) for name in ("n1", "n2", "n3", "n1", "n2")]
    assert results == [200, 200, ConnectionResetError, ConnectionResetError, 200]

    cluster.intercept("GET /v1/operator/snapshot")  # a streamed response
    assert send(cluster, "GET", "/v1/operator/snapshot") is ConnectionResetError

    for fault in ("no-response", "slow-response"):
        cluster.intercept(PUT, fault=fault)
        assert send(cluster, timeout_s=0.2) is TimeoutError
        assert send(cluster) == 200


def test_program_in_virtual_time():
    async def program(cluster):
        lose_requests_and_responses(cluster)

    simulate(program)


@settings(max_examples=scaled(2))
@given(clusters())
def test_property_test(cluster):
    with cluster:
        cluster.wait_for_leader()
        cluster.intercept(PUT)
        assert send(cluster) is ConnectionResetError
        assert send(cluster, "GET") == 200


@pytest.mark.parametrize("fault", MENU)
def test_every_fault_strikes_a_step(fault):
    steps = [
        {"intercept": "DELETE /v1/operator/raft/peer", "fault": fault},
        {"attempt": {"remove": "n3"}, "via": "n2", "within": "15s"},
        {"clear_faults": True},
        {"until": {"converged": True}},
    ]
    report = run_simulated(scenario(*steps, cluster={"nodes": 5, "leader": "n1"}), 0, lambda _: None)
    assert report.verdict == PASS, report.problem
    assert report.faults == [(f"intercept DELETE /v1/operator/raft/peer with {fault}", 1)]


@pytest.mark.parametrize(("fault", "voters"), [("lose-request", 3), ("lose-response", 2), ("no-response", 2)])
def test_step_has_an_unknown_outcome(fault, voters):
    cluster = Cluster.simulated(cluster={"leader": "n1"})
    cluster.intercept("DELETE /v1/operator/raft/peer", fault=fault)
    assert cluster.remove_peer("n3").kind == "unknown"
    cluster.run("1s")
    assert len(cluster.configuration().voters) == voters


def test_clearing_ends_the_outage_and_delivers_what_was_withheld():
    async def program(cluster):
        cluster.intercept(PUT, fault="no-response")
        request = asyncio.create_task(asyncio.to_thread(send, cluster))
        await asyncio.sleep(5)
        assert not request.done()
        cluster.intercept("GET /v1/status/peers", fault="kill-voter")
        send(cluster, "GET", "/v1/status/peers")
        assert sum(cluster.status(name) is None for name in cluster.names) == 1
        cluster.clear_faults()
        assert all(cluster.status(name) for name in cluster.names)
        assert await request == 200

    simulate(program)


def test_fault_that_never_strikes_is_reported():
    problem = "intercept PUT /v1/var/a with lose-response: it didn't strike any request"
    report = run_simulated(scenario({"intercept": PUT}, {"clear_faults": True}, {"operator": WRITE}), 0, lambda _: None)
    assert (report.verdict, report.problem) == (VACUOUS, problem)

    async def program(cluster):
        cluster.intercept(PUT)

    with pytest.warns(VacuousTestWarning, match=problem):
        simulate(program)


@pytest.mark.parametrize(
    ("step", "problem"),
    [
        ({"intercept": "/v1/var/a"}, "expected a method and a path"),
        ({"intercept": "PUT /v1/var/a?cas=0"}, "without a query"),
        ({"intercept": {"put": "/v1/var/a"}}, "expected a method and a path"),
        ({"intercept": PUT, "fault": "lose-respons"}, "did you mean 'lose-response'"),
        ({"intercept": PUT, "nth": 0}, "between 1 and 1000"),
        ({"intercept": "GET /v1/var/a", "fault": "late-request"}, "only applies to writes"),
    ],
)
def test_invalid_step(step, problem):
    with pytest.raises(BadScenario, match=problem):
        scenario(step)


def test_reference_lists_every_fault_and_whether_live_servers_have_it():
    page = (REFERENCE / "scenario-language.md").read_text(encoding="utf-8")
    section = page.partition("### Request faults")[2].partition("\n### ")[0]
    documented = dict(re.findall(r"^\| `([a-z-]+)` \| .* \| (Yes|No) \|$", section, re.MULTILINE))
    assert documented == {
        fault: "No" if only_simulated(scenario({"intercept": PUT, "fault": fault})) else "Yes" for fault in MENU
    }


def test_unsupported_clusters():
    with pytest.raises(TargetError, match="live servers don't support intercept: kill-leader"):
        require_live_support(scenario({"intercept": PUT, "fault": "kill-leader"}))
    with pytest.raises(TargetError, match="live servers don't support intercept: /v1/raftsim/status"):
        require_live_support(scenario({"intercept": "GET /v1/raftsim/status"}))
    assert fault_kinds(scenario({"intercept": PUT}))["intercept"].needs > Needs.ANY_SERVER  # so products reject it
    with pytest.raises(TargetError, match="only the protocol tier"), Cluster.simulated(tier="agent") as cluster:
        cluster.intercept(PUT)


async def lose_a_response(cluster):
    cluster.intercept(PUT)
    assert send(cluster, via="n2") is ConnectionResetError
    await asyncio.sleep(0.1)


def test_trace_shows_the_lost_response(tmp_path, capsys):
    path = str(tmp_path / "run.jsonl")
    simulate(lose_a_response, trace=path)
    with TraceReader(path) as trace:
        everything = list(trace)
    records = [record for record in everything if record.node == "client"]
    ((packet, reason),) = [record.fields for record in records if record.kind == "drop"]
    assert (packet["text"], reason) == ("HTTP/1.1 200 OK", "request fault")
    assert not [record for record in records if record.kind == "deliver" and record.fields["text"]]
    assert f"{PUT} to n2 {LOST_RESPONSE}" in last_events(path)
    assert main(["explain", path]) == 0
    assert f"{PUT} to n2 {LOST_RESPONSE}" in " ".join(capsys.readouterr().out.split())
    faults = Faults()  # what a report draws
    for record in everything:
        faults.note(record)
    assert [(span.server, span.detail) for span in faults.spans] == [("n2", f"{PUT} {LOST_RESPONSE}")]


@pytest.mark.live
@pytest.mark.integration
@pytest.mark.raftsim(cluster={"election": ["2s", "3s"]}, require_effects=False)
def test_live_servers(raftsim_cluster, tmp_path):
    cluster = raftsim_cluster
    with recorded(cluster, tmp_path / "run.jsonl") as report:
        lose_requests_and_responses(cluster)
        cluster.intercept(PUT)
        assert send(cluster, via="n2") is ConnectionResetError
        cluster.wait_until(lambda: f"s  {PUT} to n2 {LOST_RESPONSE}" in report.text())
    assert faults_in_effect(cluster._local) == []

    for clear in (cluster.clear_faults, lambda: clear_faults(cluster._local)):
        cluster.intercept(PUT)
        (fault,) = faults_in_effect(cluster._local)
        assert fault.describe() == "intercept n1 n2 n3: request PUT /v1/var/a, fault lose-response, nth 1"
        clear()
        assert faults_in_effect(cluster._local) == []
        assert send(cluster) == 200


@pytest.mark.live
@pytest.mark.integration
@pytest.mark.skipif(sys.platform == "win32", reason="needs a POSIX shell")
def test_shell_script_on_live_servers():
    code = "import sys, urllib.request as r; r.urlopen(r.Request(sys.argv[2], sys.argv[1].encode(), method='PUT'))"
    put = f'{shlex.join([sys.executable, "-I", "-c", code, json.dumps(WRITE["send"])])} "$NOMAD_ADDR/v1/var/a"'
    steps = [
        {"intercept": PUT},
        {"exec": put, "exit_code": 1},
        {"operator": {"get": "/v1/var/a"}, "body": WRITE["send"]},
        {"exec": put},
    ]
    report = run_live(scenario(*steps, cluster={"nodes": 1}), 0, 5, lambda _: None)
    assert report.verdict == PASS, report.problem
    assert report.faults == [("intercept PUT /v1/var/a with lose-response", 1)]
