"""A host without power is silent until it's restarted, in every kind of cluster."""

import socket
from functools import partial

import pytest

from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.faults.kinds.processes import PowerOff
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_faults import LocalFaults
from raftsim.ops.plan.further_failures import further_failures, lost_zones
from raftsim.ops.why.next_step import Kind
from raftsim.ops.why.simulated import SimulatedMonitor
from raftsim.scenario import Cluster
from raftsim.server.requests import UNKNOWN
from raftsim.sim.connections import Connections
from raftsim.sim.world import World
from tests.polling import wait_until

SETTINGS = {"cluster": {"nodes": 3, "heartbeat": "100ms", "election": ["2s", "4s"]}}


@pytest.mark.parametrize("tier", ["protocol", "agent"])
@pytest.mark.parametrize(("verb", "needs_timeout"), [("power_off", True), ("crash", False)])
def test_only_a_timeout_reveals_a_power_loss(tier, verb, needs_timeout):
    with Cluster.simulated(seed=1, tier=tier, **SETTINGS) as cluster:
        cluster.until({"leader": "one"}, within="20s")
        cluster.put(3)
        old = getattr(cluster, verb)("leader")
        cluster.until({"leader": "one"}, within="20s")
        cluster.restart(old)
        cluster.until({"converged": True}, within="20s")
        cluster.check({"acked": "present"})
        (outage,) = cluster.figures().outages
    assert (outage.length_s > 1.8) is needs_timeout


def test_peers_and_clients_hear_nothing_until_the_restart():
    world = World(3, seed=1)
    leader = elected(world)
    in_flight = world.submit(leader, put("a", "1"))
    world.step()
    world.power_off(leader)
    later = world.submit(leader, put("b", "2"))
    world.run(10)
    assert (in_flight.outcome, later.outcome) == (None, None)
    assert all(world.ids[leader] in world.hosts[name].connected for name in world.alive)
    world.restart(leader)
    assert (in_flight.outcome.kind, later.outcome.kind) == (UNKNOWN, UNKNOWN)
    assert world.request(elected(world), put("c", "3")).kind == "ok"


def test_unsynced_writes_can_be_lost():
    def entries_lost(seed):
        world = World(1, seed=seed)
        host = world.hosts[elected(world)]
        world.run(1)
        host.disk.stall(10)
        world.submit(host.name, put("a", "1"))
        world.run(0.1)
        last_index = host.node.raft.log.last_index
        world.power_off(host.name)
        return last_index - len(host.disk.restored().entries)

    assert {entries_lost(seed) for seed in range(20)} == {0, 1}


def test_simulated_sockets_are_neither_reset_nor_refused():
    world = World(1, seed=1)
    connections = Connections(world, "client")
    events = []

    class Program:
        def __getattr__(self, name):
            return lambda *_: events.append(name)

    connections.listen("n1", 80, lambda end: setattr(end, "receiver", Program()))
    end = connections.connect("client", "n1", 80, lambda _: None)
    end.receiver = Program()
    world.run(1)
    world.power_off("n1")
    end.send(b"hello")
    connections.connect("client", "n1", 80, lambda _: events.append("answered"))
    world.run(5)
    assert events == []
    world.restart("n1")
    world.run(10)
    assert sorted(events) == ["answered", "lose"]


def test_verdict_asks_for_a_start():
    world = World(3, seed=1)
    leader = elected(world)
    world.power_off(leader)
    monitor = SimulatedMonitor(interval_s=0)
    for _ in range(5):
        world.run(1)
        monitor.observe(world)
    assert monitor.latest().next.kind is Kind.START
    assert monitor.latest().next.servers == [leader]


def test_further_failures_of_a_plan_are_silent():
    server, *_ = further_failures(["n1", "n2"], "n1", with_disks=False)
    (zone,) = lost_zones(["n1", "n2"], {"n1": "eu", "n2": "eu"})
    assert server.steps + zone.steps == [{"power_off": "n1"}, {"power_off": ["n1", "n2"]}]


@pytest.fixture
def local(tmp_path):
    cluster = LocalCluster.create(tmp_path / "cluster", ClusterSpec(nodes=1, http_port=0, rpc_port=0), tied=True)
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.kill_all()


def is_silent(connection):
    connection.settimeout(0.2)
    try:
        connection.sendall(b"GET /v1/status/leader HTTP/1.1\r\nHost: localhost\r\n\r\n")
        connection.recv(1)
    except OSError as error:
        return isinstance(error, TimeoutError)
    return False


@pytest.mark.live
@pytest.mark.integration
def test_live_server_is_silent_and_its_process_never_runs_again(local):
    node = local.nodes["n1"]
    old = node.process()
    connect = partial(socket.create_connection, ("127.0.0.1", node.plan.http_port))
    with connect() as earlier:
        LocalFaults(local).inject(PowerOff, "n1")
        assert [(status.process, status.pid) for status in local.status()] == [(DEAD, None)]
        with pytest.raises(ClusterError, match="not paused"):
            local.resume("n1")
        with connect() as later:
            assert is_silent(earlier)
            assert is_silent(later)
            local.wipe("n1")
            assert is_silent(later)
    log = node.log_path.read_text()
    local.restart("n1")
    assert (old.state(), node.state()) == (DEAD, RUNNING)
    assert node.log_path.read_text().removeprefix(log).startswith("==> Loaded configuration")

    local.pause("n1")
    assert node.state() == PAUSED
    LocalFaults(local).inject(PowerOff, "n1")
    assert node.state() == DEAD
    local.stop()
    wait_until(lambda: node.process().state() == DEAD)
