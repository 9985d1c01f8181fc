"""Every run checks its requests without a `verify` step, and accepts whatever a correct cluster may do."""

from dataclasses import replace

import pytest

from raftsim.cli.main import main
from raftsim.scenario import Cluster, Ended
from raftsim.scenario.interactive.pace import Pace
from raftsim.scenario.interactive.user_steps import InteractiveSteps
from raftsim.scenario.interactive.virtual_cluster import VirtualCluster
from raftsim.scenario.language.load import parse
from raftsim.scenario.model.variable_requests import WriteVariable
from raftsim.server.requests import Query
from raftsim.sim.world import World
from tests.machine.tickets import Tickets

READS = {
    "value": lambda cluster: cluster.value("x"),
    "get": lambda cluster: cluster.get("x"),
    "query": lambda cluster: cluster.query(("get", "default", "x")),
    "operator": lambda cluster: cluster.operator({"get": "/v1/var/x"}),
    "not stale": lambda cluster: cluster.operator({"get": "/v1/var/x?stale=false"}),
}


@pytest.fixture
def stale_reads(monkeypatch):
    """Make every read of `x` return the variable `copy`."""
    submit = World.submit

    def redirect(world, name, request, *args):
        if isinstance(request, Query) and request.query == ("get", "default", "x"):
            request = replace(request, query=("get", "default", "copy"))
        return submit(world, name, request, *args)

    monkeypatch.setattr(World, "submit", redirect)


def after_overwrite(**head):
    cluster = Cluster.simulated(1, **head)
    cluster.until({"converged": True})
    for write in ("copy=old", "x=old", "x=new"):
        cluster.put(write)
    return cluster


def assert_fails(cluster):
    with pytest.raises(Ended) as ended:
        cluster.finish()
    assert ended.value.failed_check == "linearizability"


@pytest.mark.usefixtures("stale_reads")
@pytest.mark.parametrize("read", READS.values(), ids=READS)
def test_stale_read_fails_the_run(read):
    cluster = after_overwrite()
    read(cluster)
    assert_fails(cluster)


@pytest.mark.usefixtures("stale_reads")
@pytest.mark.parametrize("read", ["get x", "operator {get: /v1/var/x} status 404"])
def test_missing_variable_fails_inline_steps(read, capsys):
    assert main(["run", "-seed=1", f"-do=until converged; put x=1; {read}"]) == 1
    assert "not linearizable" in capsys.readouterr().out


@pytest.mark.usefixtures("stale_reads")
@pytest.mark.parametrize(("query", "status"), [("stale", 200), ("namespace=other", 404), ("index=x", 400)])
def test_other_operator_reads_are_skipped(query, status):
    with after_overwrite() as cluster:
        cluster.operator({"get": f"/v1/var/x?{query}"}, status=status)


@pytest.mark.parametrize("head", [{}, {"machine": Tickets}])
def test_check_sends_nothing(head):
    with Cluster.simulated(1, **head) as cluster:
        cluster.until({"converged": True})
        cluster.put(3)
        cluster.get({"count": 2, "every": "10ms"})
        events = cluster._context.target.events()
    assert cluster._context.target.events() == events


def test_unknown_write_may_take_effect_late():
    with after_overwrite() as cluster:
        cluster.pause("follower", as_="slow")
        cluster.put("x=1", via="slow", acked=0, within="50ms")
        cluster.put("x=2", via="leader")
        cluster.resume("slow")
        cluster.run(1)
        cluster.get("x=1")


def test_restore_may_discard_writes():
    with after_overwrite() as cluster:
        cluster.save("backup")
        cluster.put("x=discarded")
        cluster.restore("backup")
        cluster.get("x=new")


def test_restore_that_timed_out_may_discard_writes():
    with after_overwrite() as cluster:
        cluster.save("backup")
        cluster.put("x=discarded")
        with pytest.raises(Ended):
            cluster.restore("backup", within="100us")
        cluster.run(2)
        cluster.get("x=new")


def test_forced_recovery_may_lose_writes():
    with after_overwrite() as cluster:
        cluster.run(1)
        cluster.crash("follower", as_="behind")
        cluster.put("x=lost")
        cluster.crash({"others": "behind"})
        cluster.peers_json({"node": "behind", "voters": ["behind"]})
        cluster.restart("behind")
        cluster.wait_for_leader()
        cluster.get("x=new")


@pytest.mark.usefixtures("stale_reads")
def test_one_wipe_excuses_nothing_and_more_excuse_no_earlier_read():
    cluster = after_overwrite()
    cluster.wipe("follower")
    cluster.get("x")
    cluster.wipe("leader")
    assert_fails(cluster)


def test_steps_may_read_what_clients_wrote():
    with after_overwrite(clients=[{"name": "app", "keys": 1, "mix": {"put": 1, "cas": 1}}]) as cluster:
        cluster.run(1)
        assert cluster.value("clients/0") is not None


@pytest.mark.live
@pytest.mark.parametrize(("value", "warns"), [("2", False), ("0", True)])
def test_another_program_may_write_to_live_servers(value, warns):
    lines = []
    with Cluster.live(slack=6.0, on_output=lines.append, cluster={"nodes": 1}) as cluster:
        cluster.wait_for_leader()
        cluster.put("x=0")
        cluster.put("x=1")
        target = cluster._context.target
        ticket = target.submit("n1", WriteVariable("x", value))
        assert target.wait(lambda: ticket.outcome is not None, 60)
        cluster.get(f"x={value}")
    assert ("another program" in str(lines)) == warns


def test_web_ui_user_may_write_during_a_scenario():
    scenario = parse("name: a\nsteps: [{until: {leader: one}}, {put: x=1}, {run: 10s}, {get: x=2}]", "a")
    reports = []
    clock_s = 0.0
    cluster = VirtualCluster(scenario, 1, ended=reports.append, pace=Pace(lambda: clock_s))
    write = None
    while not reports:
        clock_s += 0.1
        cluster.turn()
        if write is None and cluster.context.expected_values():
            write = cluster.step_runner.do({"put": "x=2"})
    cluster.close()
    assert reports[0].verdict == "pass", reports[0].reason


@pytest.mark.usefixtures("stale_reads")
def test_web_ui_warns_about_each_stale_read():
    target = after_overwrite()._context.target
    steps = InteractiveSteps(target, {}, target.now)
    steps.do({"operator": {"put": "/v1/var/x", "send": {"Items": {"value": "newest"}}}})
    assert "Warning: a read of x" in steps.do({"operator": {"get": "/v1/var/x"}})
    assert "Warning" not in steps.do({"get": "copy"})
