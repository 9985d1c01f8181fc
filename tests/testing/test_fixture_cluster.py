"""The fixtures' requests are checked without false alarms, and added servers work like the initial ones."""

import asyncio
import os
from datetime import timedelta

import aiohttp
import pytest
import requests

from raftsim.machine.variable_table import VariableTable
from raftsim.server import change_events
from raftsim.testing import ClusterError, simulate
from raftsim.testing.virtual.virtual_target import VirtualTarget
from raftsim.trace.server_names import Names
from tests.call_count import counted_calls
from tests.testing.stale_reads import repeat_first_read


async def http(method, url, **options):
    async with aiohttp.request(method, url, raise_for_status=True, **options) as response:
        return await response.read()


@pytest.mark.parametrize("has_old_value", [False, True])
@pytest.mark.parametrize(("is_explicit", "message"), [(True, "verification failed"), (False, "lost a write")])
def test_lost_write_fails_the_test(monkeypatch, has_old_value, is_explicit, message):
    repeat_first_read(monkeypatch, VirtualTarget)

    async def main(cluster):
        if has_old_value:
            await cluster.write("a", "old")
        await cluster.value("a")
        await cluster.write("a", "new")
        cluster.wipe("follower")  # This doesn't excuse the loss.
        if is_explicit:
            await cluster.verify()

    with pytest.raises(ClusterError, match=message):
        simulate(main)


@pytest.fixture
def state_machine_loses_a(monkeypatch):
    """Make a write to the variable `b` erase the variable `a`, as a bug in the servers might."""
    put = VariableTable.put

    def put_and_lose(table, variable):
        put(table, variable)
        if variable.path == "b" and table.get(("default", "a")):
            table.remove(("default", "a"))

    monkeypatch.setattr(VariableTable, "put", put_and_lose)


@pytest.mark.parametrize("is_recreated", [False, True])
@pytest.mark.usefixtures("state_machine_loses_a")
def test_lost_variable_is_not_mistaken_for_a_deleted_one(is_recreated):
    async def main(cluster):
        if is_recreated:
            await cluster.write("a", "old")
            await http("DELETE", f"{cluster.address}/v1/var/a")
        await cluster.write("a", "new")
        await cluster.write("c", "deleted")
        await http("PUT", f"{cluster.address}/v1/var/b", json={"Items": {"value": "other"}})
        await http("DELETE", f"{cluster.address}/v1/var/c")
        await cluster.wait_for_leader(other_than=cluster.kill("leader"))

    with pytest.raises(ClusterError, match="lost a write"):
        simulate(main)


def test_deletion_that_has_left_the_event_stream_is_no_loss(monkeypatch):
    monkeypatch.setattr(change_events, "MAX_BATCHES", 2)

    async def main(cluster):
        await cluster.write("a", "deleted")
        await http("DELETE", f"{cluster.address}/v1/var/a")
        for value in "xyz":
            await cluster.write("b", value)

    simulate(main)


@pytest.mark.live
@pytest.mark.raftsim(nodes=1, in_process=True)
@pytest.mark.parametrize("change", ["delete", "restore", "lose"])
@pytest.mark.usefixtures("state_machine_loses_a")
def test_live_fixture_tells_a_lost_variable_from_a_deleted_one(raftsim_cluster, change):
    url = f"{raftsim_cluster.address}/v1"
    empty = requests.get(f"{url}/operator/snapshot", timeout=30).content
    assert raftsim_cluster.write("a", "new").ok
    if change == "delete":
        requests.delete(f"{url}/var/a", timeout=30).raise_for_status()
    elif change == "restore":
        requests.put(f"{url}/operator/snapshot", data=empty, timeout=30).raise_for_status()
    assert raftsim_cluster.write("b", "other").ok
    if change == "lose":
        with pytest.raises(ClusterError, match="lost a write"):
            raftsim_cluster._block(raftsim_cluster._finish())
        raftsim_cluster._requests.end_guarantees()  # The fixture is about to repeat the check.


def test_verify_detects_a_lost_overwrite_of_the_programs_value(monkeypatch):
    repeat_first_read(monkeypatch, VirtualTarget)

    async def main(cluster):
        await http("PUT", f"{cluster.address}/v1/var/a", json={"Items": {"value": "old"}})
        await cluster.value("a")
        await cluster.write("a", "new")
        await cluster.verify()

    with pytest.raises(ClusterError, match="verification failed"):
        simulate(main)


@pytest.mark.parametrize("change", ["delete", "rewrite", "restore", "restore empty", "wipe"])
async def test_undoing_a_write_only_fails_an_explicit_check(virtual_cluster, change):
    variable, snapshot = (f"{virtual_cluster.address}/v1/{route}" for route in ("var/a", "operator/snapshot"))
    archives = {"restore empty": await http("GET", snapshot)}
    await virtual_cluster.write("a", "old")
    archives["restore"] = await http("GET", snapshot)
    await virtual_cluster.write("a", "new")
    if change == "delete":
        await http("DELETE", variable)
    elif change == "rewrite":
        await http("PUT", variable, json={"Items": {"value": "old"}})
    elif change == "wipe":
        for name in [virtual_cluster.wipe(name) for name in virtual_cluster.names]:
            virtual_cluster.restart(name)
    else:
        await http("PUT", snapshot, data=archives[change])
    with pytest.raises(ClusterError, match="verification failed"):
        await virtual_cluster.verify()


def test_final_check_is_outside_the_time_limit():
    async def main(cluster):
        await cluster.write("a", "b")
        await asyncio.sleep(9.9 - cluster.now)
        cluster.isolate("leader")

    simulate(main, limit_s=10, require_effects=False)


@pytest.mark.virtual(require_effects=False)
async def test_tasks_end_before_the_final_check(virtual_cluster):
    async def fail_later():
        virtual_cluster.isolate("leader")
        await asyncio.sleep(0.1)
        raise AssertionError("ran after the test")

    await virtual_cluster.write("a", "b")
    virtual_cluster.after(0, fail_later)
    await asyncio.sleep(0.01)


async def test_restoring_the_latest_value_passes(virtual_cluster):
    url = f"{virtual_cluster.address}/v1/operator/snapshot"
    await virtual_cluster.write("a", "b")
    await http("PUT", url, data=await http("GET", url))
    await virtual_cluster.verify()


async def test_program_may_write_the_same_variable(virtual_cluster):
    for value in ("first", "second"):
        await http("PUT", f"{virtual_cluster.address}/v1/var/a", json={"Items": {"value": value}})
        assert await virtual_cluster.value("a") == value
        await virtual_cluster.write("a", value)
    await http("PUT", f"{virtual_cluster.address}/v1/var/a", json={"Items": {"other": "item"}})
    await virtual_cluster.verify()


@pytest.mark.virtual(seeds=5)
async def test_concurrent_requests_during_a_failover(virtual_cluster):
    async def client(name):
        for number in range(5):
            await virtual_cluster.write("a", f"{name}{number}")
            await virtual_cluster.value("a")

    virtual_cluster.after("17ms", virtual_cluster.kill, "leader")
    await asyncio.gather(*map(client, "xyz"))
    await virtual_cluster.verify()


async def test_verify_needs_a_write_and_a_quorum(virtual_cluster):
    with pytest.raises(ClusterError, match="nothing to verify"):
        await virtual_cluster.verify()
    await virtual_cluster.write("a", "b")
    virtual_cluster.kill("follower")
    virtual_cluster.kill("follower")
    assert (await virtual_cluster.write("a", "c")).kind == "unknown"
    with pytest.raises(ClusterError, match="can't read a"):
        await virtual_cluster.verify(within=1)
    with pytest.raises(TimeoutError):
        await virtual_cluster.value("a", 1)


def test_added_server_is_reachable_and_reproducible(tmp_path):
    async def main(cluster):
        name = (await cluster.add_peer()).server
        assert await http("GET", f"{cluster.http_address(name)}/v1/status/leader")
        assert (await cluster.remove_peer(name)).kind == "ok"
        assert cluster.status()[-1].membership == "removed"

    first, second = tmp_path / "first.jsonl", tmp_path / "second.jsonl"
    simulate(main, trace=first)
    simulate(main, trace=second)
    assert first.read_bytes() == second.read_bytes()
    assert Names.of(str(first))("127.0.1.4:24647") == "n4"


def test_added_server_bypasses_the_proxy(monkeypatch):
    async def main(_):
        return os.environ["no_proxy"].split(",")

    monkeypatch.setenv("http_proxy", "http://127.0.0.1:1")
    monkeypatch.setenv("no_proxy", "localhost")
    assert "127.0.1.4" in simulate(main)


@pytest.mark.virtual(require_effects=False)
async def test_isolation_covers_added_servers(virtual_cluster):
    virtual_cluster.isolate("client")
    name = (await virtual_cluster.add_peer()).server
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(http("GET", f"{virtual_cluster.http_address(name)}/v1/status/leader"), 2)


async def test_removed_leader_is_not_selected_while_paused(virtual_cluster):
    old = virtual_cluster.pause("leader")
    await virtual_cluster.wait_for_leader(other_than=old)
    assert (await virtual_cluster.remove_peer(old)).kind == "ok"
    virtual_cluster.kill("leader")
    with pytest.raises(ClusterError, match="'leader' doesn't match any server"):
        virtual_cluster.kill("leader")


@pytest.mark.live
@pytest.mark.integration
@pytest.mark.raftsim(nodes=1)
def test_disk_fault_reaches_a_paused_server(raftsim_cluster):
    raftsim_cluster.pause("n1")
    raftsim_cluster.disk("n1", read_only=True)
    raftsim_cluster.resume("n1")
    assert raftsim_cluster.write("a", "b").kind != "ok"


async def test_unknown_peer_is_rejected(virtual_cluster):
    with pytest.raises(ClusterError, match="unknown server 'n9'"):
        await virtual_cluster.remove_peer("n9")


@pytest.mark.parametrize("duration", [1.5, "1s500ms", "3x", timedelta(seconds=1.5)])
async def test_durations(virtual_cluster, duration):
    virtual_cluster.disk("n1", stall=duration)
    virtual_cluster.clock("n1", jump_s=duration)
    virtual_cluster.link("n1", "n2", delay_s=(0, duration))
    with pytest.raises(ClusterError, match=r"after 1\.5 s"):
        await virtual_cluster.wait_until(lambda: False, duration)


def test_checks_do_the_same_work_for_each_request_of_a_long_test():
    def calls_per_request(count):
        async def main(cluster):
            for number in range(count):
                await cluster.write("a", str(number))
                await cluster.value("a")
            with counted_calls() as calls:
                await cluster.verify()
                await cluster._check_requests()
            return calls.total / count

        return simulate(main)

    assert calls_per_request(400) < 1.2 * calls_per_request(50)


PUT_A = {"put": "/v1/var/a", "send": {"Items": {"value": "new"}}}


async def test_operator_steps_can_write_read_and_delete_a_variable(virtual_cluster):
    await virtual_cluster.operator(PUT_A)
    await virtual_cluster.operator({"get": "/v1/var/a"})
    await virtual_cluster.verify()
    await virtual_cluster.operator({"delete": "/v1/var/a"})
    await virtual_cluster.operator({"get": "/v1/var/a"}, status=404)


def test_lost_write_of_an_operator_step_fails_the_test(monkeypatch):
    repeat_first_read(monkeypatch, VirtualTarget)

    async def main(cluster):
        await cluster.value("a")
        await cluster.operator(PUT_A)

    with pytest.raises(ClusterError, match="lost a write"):
        simulate(main)
