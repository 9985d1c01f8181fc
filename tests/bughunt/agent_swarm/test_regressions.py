"""Plans that failed because of a bug in the agent."""

import pytest

from raftsim.agent_sim.world import AgentWorld
from raftsim.bughunt.agent_swarm.agent_run import AgentRun
from raftsim.faults.kinds.disks import StallDisk
from raftsim.network.limits import RpcLimits
from raftsim.raft.messages import Install
from raftsim.sim.disk import DiskModel
from tests.bughunt.agent_swarm.plans import fault, passes, plan_of


@pytest.mark.parametrize("down_s", [0.1, 1.5])
def test_replaced_server_is_listed_once(down_s):
    passes(plan_of(fault(3, "wipe", "follower", down_s), raft_protocol=3))


def test_server_join_on_a_member_adds_a_removed_server_back():
    passes(plan_of((3, "remove_wrong_peer", {"server": "leader"}), bootstrap="by_hand", storm_s=9))


def test_watch_follows_a_rebuilt_cluster():
    users = [(0, "user", {"kind": "watch", "timeout_s": 20}), (0, "user", {"kind": "client", "interval_s": 0.1})]
    passes(plan_of(*users, storm_s=10, drill={"action": "bootstrap"}))


def test_server_starts_after_a_disk_error_while_creating_its_log():
    passes(plan_of(fault(0, "fail_disk", "all", 2, operation="open"), servers=1))


def test_survivors_may_list_the_members_in_different_orders():
    passes(plan_of((3, "recover", {"survivors": 3, "one_voter": False})))


@pytest.mark.parametrize("style", ["dns", "seed"])
def test_two_servers_bootstrap_through_one_hostname(style):
    passes(plan_of(servers=2, bootstrap=style, hostnames=True))


def test_new_server_catches_up_through_the_leaders_old_address():
    steps = [
        (2, "load_data", {"count": 5, "size": 60_000}),
        (4, "move", {"servers": "all"}),
        (8, "grow", {"count": 1}),
    ]
    passes(plan_of(*steps, raft_protocol=3, bootstrap="local", autopilot=False))


def test_new_server_rejoins_if_autopilot_removes_it_before_it_has_a_log():
    drill = {"action": "grow", "count": 1}
    passes(plan_of(servers=1, hostnames=True, lookup_s=5.5, delay_s=0.04, drill=drill))


def test_servers_stop_dialing_an_id_whose_address_was_taken():
    run = AgentRun(plan_of(fault(3, "wipe", "follower"), raft_protocol=3))
    assert run.execute().verdict == "pass"
    lines = run.world.recorder.output
    replaced_at = next(line.time for line in lines if "non-voters=" in line.text)
    closed_at = replaced_at + RpcLimits().linger_s + 0.05
    assert [line for line in lines if "but reached" in line.text and line.time > closed_at] == []
    assert [line for line in lines if "lost the connection" in line.text and line.time > replaced_at] == []


def test_server_is_a_member_after_a_long_disk_stall():
    steps = [fault(3, "stall_disk", "follower", 12), (4, "load_data", {"count": 2, "size": 500})]
    passes(plan_of(*steps, storm_s=16))


def test_snapshot_chunks_grow_on_slow_disks():
    steps = [(8, "load_data", {"count": 12, "size": 60_000}), (20, "grow", {"count": 1})]
    events = []
    plan = plan_of(*steps, servers=1, sync_s=0.4, delay_s=0.04, snapshot_threshold=4)
    assert AgentRun(plan, [events.append]).execute().verdict == "pass"
    chunks = [event.subject for event in events if event.kind == "send" and isinstance(event.subject, Install)]
    assert 0 < len(chunks) < 25


def test_short_disk_stall_does_not_undo_an_operators_removal():
    with AgentWorld(3, seed=1) as world:
        world.run(3)
        leader = world.leader()
        follower = next(name for name in world.names if name != leader)
        world.faults.inject(StallDisk(follower, 6))

        async def remove(context):
            url = f"{world.url(leader)}/v1/operator/raft/peer?address={world.rpc_address(follower)}"
            async with context.http() as session, session.delete(url) as response:
                return response.status

        assert world.call(remove) == 200
        world.run(15)
        assert len(world.status(leader)["configuration"]["servers"]) == 2


@pytest.mark.parametrize("query", ["", "?stale"])
def test_backup_right_after_the_first_election_has_the_initial_autopilot_config(query):
    disk = DiskModel(sync_min_s=0.2, sync_max_s=0.2)
    with AgentWorld(1, seed=1, config={"autopilot.min_quorum": 3}, disk=disk) as world:
        world.run(0.1)
        url = f"{world.url('n1')}/v1/operator"

        async def restore(context):
            async with context.http(raise_for_status=True) as session:
                archive = await (await session.get(f"{url}/snapshot{query}")).read()
                await session.put(f"{url}/snapshot", data=archive)
                return await (await session.get(f"{url}/autopilot/configuration")).json()

        assert world.call(restore)["MinQuorum"] == 3
