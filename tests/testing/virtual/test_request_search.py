"""`faults=` repeats a program with each fault that can strike its requests."""

import asyncio
import itertools
import re
import signal
import socket
import uuid
from contextlib import suppress
from functools import partial

import pytest
import requests

from raftsim.client import Client
from raftsim.faults.request_menu import MENU
from raftsim.scenario import Cluster
from raftsim.sim.request_faults import SeenRequest
from raftsim.testing import ClusterError, SimulationStalled, VacuousTestWarning, simulate
from raftsim.testing.failure_report import last_events
from raftsim.testing.virtual import search_output
from raftsim.testing.virtual.request_search import RequestSearch
from raftsim.testing.virtual.server_ports import HTTP_PORT
from tests.testing.virtual.searches import summary_of

BODY = {"Items": {"value": "x"}}


def follower(cluster):
    return next(name for name in cluster.names if name != cluster.leader)


def send(method, url, session=requests):
    """Return a request's status code, or the name of its error."""
    try:
        return session.request(method, url, json=BODY, timeout=9).status_code
    except requests.RequestException as error:
        return type(error).__name__


async def poll(cluster, count=1):
    url = cluster.address
    with requests.Session() as session:
        for _ in range(count):
            send("GET", f"{url}/v1/status/leader", session)
    await cluster.settle()


def report_of(main, **options):
    """Return the notes of a failure that follows `main`."""

    async def failing(cluster):
        await main(cluster)
        raise LookupError

    with pytest.raises(LookupError) as failure:
        simulate(failing, **options)
    return "\n".join(failure.value.__notes__)


@pytest.mark.parametrize(
    ("fault", "result", "is_stored_at_first", "is_stored"),
    [
        ("no-response", "ReadTimeout", True, True),
        ("slow-response", 200, True, True),
        ("lose-response", "ConnectionError", True, True),
        ("lose-request", "ConnectionError", False, False),
        ("late-request", "ReadTimeout", False, True),
        ("kill-after-append", 500, True, True),
        ("kill-voter", 200, True, True),
        ("move-leader", 200, True, True),
        ("isolate", 500, False, False),
        ("isolate-early", 500, False, False),
        ("isolate-as-leader", 500, False, False),
    ],
)
def test_effect_of_fault_on_write(fault, result, is_stored_at_first, is_stored):
    async def main(cluster):
        assert send("PUT", f"{cluster.http_address(follower(cluster))}/v1/var/a") == result
        await cluster.wait_for_leader()
        assert (await cluster.value("a") is not None) == is_stored_at_first
        await cluster.settle()
        assert (await cluster.value("a") is not None) == is_stored
        assert cluster.holds({"converged": True})

    simulate(main, faults=f"1:{fault}")


def test_run_without_a_fault_is_unchanged():
    async def main(cluster):
        await poll(cluster, 2)
        times.append(cluster.now)
        return len(times)

    times = []
    simulate(main)
    assert simulate(main, faults=1, max_runs=1) == 2
    assert times[0] == times[1] != times[2]


def test_failure_names_the_fault_and_can_be_repeated():
    async def create(cluster):
        url = f"{cluster.address}/v1/var/a?cas=0"
        status = send("PUT", url)
        if status == "ConnectionError":
            assert send("PUT", url) == 200
        await cluster.settle()

    notes = []
    for faults in (1, "1:lose-response"):
        with pytest.raises(AssertionError) as failure:
            simulate(create, 4, faults=faults)
        notes.append("\n".join(failure.value.__notes__))
    assert notes[0] == notes[1]
    assert re.sub(r" +[\d.]+s  n\d", "", notes[0]).splitlines() == [
        "Request 1, PUT /v1/var/a, was handled, and the connection was reset before the response.",
        "   1  PUT /v1/var/a?cas=0  200  <- lose-response",
        "   2  PUT /v1/var/a?cas=0  409",
        'To reproduce, call simulate with seed=4 and faults="1:lose-response".',
    ]


def test_long_report_shows_the_requests_near_the_fault_and_the_outage():
    async def main(cluster):
        url = cluster.address
        for _ in range(40):
            send("GET", f"{url}/v1/status/leader")
            await asyncio.sleep(1)

    report = report_of(main, faults="10:kill-voter")
    assert re.findall(r"(?m)^ +(\d+) ", report) == [*map(str, range(6, 18)), "38", "39", "40"]
    assert "(5 requests not shown)" in report
    assert re.search(r"n\d was down for 10.0 s", report)


def test_failure_suggests_settle():
    async def main(cluster):
        assert send("GET", f"{cluster.address}/v1/status/leader") == 200

    with pytest.raises(AssertionError, match=r"doesn't call settle\(\)"):
        simulate(main, faults=1)


def test_pair_reaches_a_request_that_only_an_error_path_sends():
    async def main(cluster):
        url = cluster.address
        if send("GET", f"{url}/v1/status/leader") != 200:
            assert send("GET", f"{url}/v1/status/peers") != "ReadTimeout"
        await cluster.settle()

    with pytest.raises(AssertionError, match='faults="1:no-response,2:no-response"'):
        simulate(main, faults=2)


def test_pair_can_strike_one_request():
    async def main(cluster):
        url = cluster.address
        status = send("GET", f"{url}/v1/status/leader")
        assert status == 200 or all(map(cluster.status, cluster.names)) or not cluster.status(leader)
        await cluster.settle()

    leader = simulate(lambda cluster: cluster.wait_for_leader())
    with pytest.raises(AssertionError, match="another voter was killed and it was handled"):
        simulate(main, faults=2)


def test_second_outage_prefers_another_server():
    async def main(cluster):
        for _ in range(2):
            send("GET", f"{cluster.address}/v1/status/leader")
            await asyncio.sleep(15)

    report = report_of(main, nodes=5, faults="1:kill-voter,2:kill-voter")
    assert len(set(re.findall(r"(n\d) was down", report))) == 2


@pytest.mark.parametrize(
    "faults",
    [
        "1:isolate,2:isolate",
        "1:isolate,2:isolate-early",
        "1:isolate,2:isolate-as-leader",
        "1:kill-voter,2:kill-voter",  # With three servers, there's only one other voter.
    ],
)
def test_server_has_one_outage_in_a_run(faults):
    async def main(cluster):
        url = cluster.http_address(follower(cluster))
        for _ in range(2):
            send("GET", f"{url}/v1/status/leader")
            await asyncio.sleep(15)

    assert len(re.findall(r"n\d was (down|cut off) for", report_of(main, faults=faults))) == 1


@pytest.mark.parametrize("fault", ["kill-leader", "kill-after-append"])
def test_leader_that_had_an_outage_is_not_killed(fault):
    async def main(cluster):
        leader = cluster.leader
        url = f"{cluster.http_address(leader)}/v1/var/a"
        send("PUT", url)
        await asyncio.sleep(15)
        await cluster.transfer(leader)
        send("PUT", url)

    assert len(re.findall(r"n\d was (down|cut off) for", report_of(main, faults=f"1:isolate,2:{fault}"))) == 1


def faults_tried(paths, limit):
    """Return the path and the fault of each run in a search of these GET requests. No cluster is needed for that."""
    tried = []
    cluster = {"is_server_up": True, "is_at_voter": True, "leader": "n2", "other_voter": "n3"}

    def run_test(run):
        for number, path in enumerate(paths, 1):
            request = SeenRequest(number, 0, "n1", "GET", path, is_write=False, status="200", **cluster)
            run.choose(request)
            for strike in request.strikes:
                strike.has_struck = True
                tried.append((path, strike.fault.name))

    RequestSearch(1, limit).run(run_test)
    return tried


def test_limited_search_reaches_every_kind_and_every_fault():
    paths = [f"/{number}" for number in range(60)]
    tried = faults_tried(paths, 70)
    assert {path for path, _ in tried} == set(paths)
    assert {fault for _, fault in tried} == {name for name, fault in MENU.items() if not fault.writes_only}


def test_limited_search_tries_every_fault_on_every_kind_before_it_repeats_one():
    paths = [f"/{number}" for number in range(5)] * 100
    tried = faults_tried(paths, None)
    assert len(tried) == 100
    assert set(tried) == set(faults_tried(paths, 1000))


def test_summary_counts_the_requests_that_no_fault_struck():
    async def main(cluster):
        send("GET", f"{cluster.address}/v1/status/peers")
        await poll(cluster)
        send("GET", f"{cluster.address}/v1/agent/members")

    summary = summary_of(main, faults=1, max_runs=1)
    assert "Left out: 1 request from a fixture's setup or teardown, or after settle()." in summary
    assert "Left out: 1 kind of request that no fault struck." in summary


def test_stalled_program_is_shown_by_its_own_lines():
    async def main(cluster):
        send("GET", f"{cluster.address}/v1/status/leader")

    with pytest.raises(
        SimulationStalled, match=r"waiting at (test_request_search.py:\d+, ){2}socket.py:\d+, in a call"
    ):
        simulate(main, faults="1:no-response", limit_s=5)


def test_recent_events_merge_the_failures_of_a_retry_loop(tmp_path):
    async def main(cluster):
        for _ in range(20):
            send("DELETE", f"{cluster.address}/v1/operator/raft/peer?id=absent")

    simulate(main, trace=tmp_path / "trace")
    [failures] = [line for line in last_events(str(tmp_path / "trace")).splitlines() if "not found" in line]
    assert "(20 times, until " in failures


def test_request_header_is_in_neither_the_report_nor_the_trace(tmp_path):
    secret = str(uuid.uuid4())

    async def main(cluster):
        with requests.Session() as session:
            session.headers["X-Nomad-Token"] = secret
            assert send("GET", f"{cluster.address}/v1/acl/token/self", session) == 403

    report = report_of(main, faults="1:slow-response", cluster={"acl": True}, trace=tmp_path / "trace")
    assert "/v1/acl/token/self" in report
    assert secret not in report + (tmp_path / "trace").read_text()


def test_summary_says_what_was_left_out():
    assert summary_of(partial(poll, count=7), faults=1, max_runs=2).splitlines() == [
        "7 requests, 2 runs with one fault. Outages lasted up to 10 s.",
        "    7  GET /v1/status/leader",
        "Left out: 4 requests between the second and the last of a kind. Set every_request=True.",
        "Left out: 25 or more runs beyond the limit of 2. Raise max_runs.",
    ]
    assert "61 or more runs" in summary_of(partial(poll, count=7), faults=1, max_runs=2, every_request=True)


def test_last_request_of_a_kind_is_a_target():
    async def main(cluster):
        url = f"{cluster.address}/v1/status/leader"
        assert [send("GET", url) for _ in range(5)][3:] != [200, "ReadTimeout"]

    with pytest.raises(AssertionError, match="5:no-response"):
        simulate(main, faults=1)


def test_long_search_shows_progress(monkeypatch):
    monkeypatch.setattr(search_output, "_PROGRESS_INTERVAL_S", 0)
    lines = []
    with search_output.OUTPUT.set(search_output.Output(lines.append, lambda _: None)):
        simulate(poll, faults=1, max_runs=2)
    assert lines == ["tried 0 of 2 single faults", "tried 1 of 2 single faults"]


def test_program_without_requests_is_vacuous():
    async def main(cluster):
        await cluster.write("a", "b")
        await cluster.settle()
        send("GET", f"{cluster.address}/v1/var/a")

    with pytest.warns(VacuousTestWarning, match="sent no request"):
        simulate(main, faults=1)


@pytest.mark.parametrize("faults", ["2:isolate", "1:late-request"])
def test_given_fault_that_misses_is_vacuous(faults):
    with pytest.warns(VacuousTestWarning, match=f"{faults} didn't strike"):
        simulate(poll, faults=faults)


@pytest.mark.parametrize("fails", [False, True])
def test_nondeterministic_program_is_reported(fails):
    runs = itertools.count()

    async def main(cluster):
        run = next(runs)
        send("GET", f"{cluster.address}/v1/var/{run}")
        assert not (run and fails)

    with pytest.raises(AssertionError if fails else ClusterError, match=r"(?s)isn't deterministic.*var/0.*var/1"):
        simulate(main, faults=1)


@pytest.mark.skipif(not hasattr(signal, "SIGALRM"), reason="needs the signal that pytest-timeout uses")
def test_timeout_before_the_fault_is_not_nondeterminism():
    runs = itertools.count()

    async def main(cluster):
        if next(runs):
            signal.raise_signal(signal.SIGALRM)
        await poll(cluster)

    previous = signal.signal(signal.SIGALRM, lambda *_: pytest.fail("timeout"))
    try:
        with pytest.raises(pytest.fail.Exception, match="failed before 1:no-response could strike"):
            simulate(main, faults=1)
    finally:
        signal.signal(signal.SIGALRM, previous)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        *(({"faults": value}, "faults must be 0, 1, or 2") for value in (-1, 3, True, 1.0, None, ["isolate"])),
        *(({"faults": value}, "expected a request's number") for value in ("", "1", "0:isolate", "1:isolate,")),
        ({"faults": "1:lose"}, "unknown fault 'lose'. The faults are isolate, "),
        ({"faults": "1:no-response,1:lose-response"}, "can't strike the same request"),
        ({"faults": 1, "max_runs": 0}, "max_runs must be a positive integer"),
        ({"faults": 1, "every_request": "no"}, "every_request must be True or False"),
    ],
)
def test_invalid_option(options, message):
    with pytest.raises(ValueError, match=re.escape(message)):
        simulate(poll, **options)


@pytest.mark.parametrize("verb", ["kill", "stop", "wipe", "remove"])
@pytest.mark.parametrize("wait_s", [0, 15])
def test_server_that_the_test_took_down_stays_down(verb, wait_s):
    async def main(cluster):
        send("GET", f"{cluster.address}/v1/status/leader")
        [victim] = [name for name in cluster.names if not cluster.status(name)]
        if asyncio.iscoroutine(result := getattr(cluster, verb)(victim)):
            await result
        is_up = bool(cluster.status(victim))
        await asyncio.sleep(wait_s)
        await cluster.settle()
        assert bool(cluster.status(victim)) == is_up
        return is_up

    async def without_search(cluster):
        victim = follower(cluster)
        if asyncio.iscoroutine(result := getattr(cluster, verb)(victim)):
            await result
        return bool(cluster.status(victim))

    assert simulate(main, faults="1:kill-voter") == simulate(without_search)


def test_settle_keeps_the_tests_own_isolation():
    async def main(cluster):
        server = follower(cluster)
        url = f"{cluster.http_address(server)}/v1/status/leader"
        send("GET", url)
        cluster.isolate(server)
        await cluster.settle()
        await asyncio.sleep(15)
        assert cluster.status(server)["leader"] is None

    simulate(main, faults="1:isolate")


def test_address_waits_for_the_election_that_a_fault_caused():
    async def main(cluster):
        leader = cluster.leader
        send("GET", f"{cluster.address}/v1/status/leader")
        assert cluster.address != cluster.http_address(leader)

    simulate(main, faults="1:kill-leader")


def test_step_that_an_outage_prevents_is_no_failure():
    async def main(cluster):
        send("GET", f"{cluster.address}/v1/status/leader")
        cluster.kill("leader")
        await cluster.settle()

    assert "an outage made one of the test's calls to the cluster impossible" in summary_of(main, faults=1)


def test_settle_does_nothing_without_a_search():
    cluster = Cluster.simulated()
    cluster.wait_for_leader()
    dead, now = cluster.kill("follower"), cluster.now
    cluster.settle()
    assert (cluster.status(dead), cluster.now) == (None, now)


def test_request_in_many_packets_counts_once():
    body = b"GET /v1/status/peers HTTP/1.1\r\n"
    parts = [b"PU", b"T /v1/var/a HT", b"TP/1.1\r\nHost: 127.0.1.1\r\nContent-Length: %d\r\n\r\n" % len(body), body]

    async def main(_cluster):
        with socket.create_connection(("127.0.1.1", HTTP_PORT), timeout=1) as connection:
            for _ in range(2):
                for part in parts:
                    connection.sendall(part)
                    await asyncio.sleep(0.01)
                with suppress(TimeoutError):
                    connection.recv(1 << 16)

    lines = re.findall(r"(?m)^ +\d.*n1  (.*)", report_of(main, faults="2:no-response"))
    assert lines == ["PUT /v1/var/a  400", "PUT /v1/var/a  400  <- no-response"]


async def write_concurrently(cluster):
    async with Client([cluster.rpc_address(name) for name in cluster.names]) as client:
        await asyncio.gather(*(client.cas(path, {"value": "x"}, 0) for path in "ab"))
        assert await client.get("a")
        await cluster.settle()


def test_rpc_requests_in_one_packet_are_separate():
    lines = re.findall(r"(?m)^ +\d.*n\d  (.*)", report_of(write_concurrently, faults="3:lose-request"))
    assert [line.split("  ")[0] for line in lines[:3]] == ["COMMAND open-session", "COMMAND put a", "COMMAND put b"]
    assert lines[2].endswith("no response  <- lose-request")
    assert lines[-1] == "QUERY get a  ok"


@pytest.mark.parametrize("fault", sorted(MENU.keys() - {"isolate-as-leader"}))
def test_client_applies_a_write_once_despite_any_fault(fault):
    simulate(write_concurrently, faults=f"3:{fault}")
