"""Interactive steps, and the scenario that records them. For live servers, see tests/web/browser/test_hand.py."""

import pytest

from raftsim.base.errors import NoEffect, Refused
from raftsim.scenario.interactive.live_steps import ObservedFaults, changes
from raftsim.scenario.interactive.user_steps import FULL, NAME, InteractiveSteps
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.language.read_steps import MAX_STEPS
from raftsim.scenario.language.yaml_output import read
from raftsim.scenario.model.operator_calls import Call
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps.run_context import Line

WRITE = {"operator": {"node": "n1", "put": "/v1/var/app/db", "send": {"Items": {"user": "alice"}}}}
READ = {"operator": {"node": "n2", "get": "/v1/var/app/db"}}


@pytest.fixture
def target() -> SimTarget:
    target = SimTarget(scenario_from_head({"name": NAME}, NAME), 7)
    assert target.wait(lambda: target.leader() is not None, 10)
    return target


@pytest.fixture
def runner(target: SimTarget) -> InteractiveSteps:
    return InteractiveSteps(target, {}, target.now)


def test_steps_are_recorded_and_can_be_repeated(runner: InteractiveSteps, target: SimTarget) -> None:
    assert runner.script == ""
    leader = str(target.leader())
    other, third = (name for name in target.names if name != leader)
    assert "wrote app/db (user=alice)" in runner.do(WRITE)
    assert runner.do({"transfer": other}) == f"transferred leadership to {other}"
    assert runner.do({"isolate": "leader"}) == f"isolated {other}"
    target.wait(lambda: False, 3)
    assert runner.do({"heal": "all"}) == "healed all links"
    assert runner.do({"crash": third}) == f"killed {third}"
    assert runner.do({"restart": third}) == f"restarted {third}"
    assert runner.do(READ) == "read app/db (user=alice) through n2"
    assert runner.do({"operator": {"get": "/v1/var/none"}}).endswith("responded: 404 variable not found")

    recorded: list[Line] = []
    report = run_simulated(parse(runner.script, "again"), 1, recorded.append)
    assert (report.verdict, report.reason) == ("pass", "")
    assert f"isolate leader = {other}" in [line.text for line in recorded]
    steps = read(runner.script)["steps"]
    assert steps[-2:] == [{"operator": {"get": "/v1/var/none"}, "status": 404}, {"run": "1s"}]
    assert {"run": "3s"} in steps


def test_conflict_is_not_reported_as_a_write(runner: InteractiveSteps) -> None:
    runner.do(WRITE)
    stale_write = {"operator": {**WRITE["operator"], "put": WRITE["operator"]["put"] + "?cas=0"}}
    assert "409" in runner.do(stale_write)


def test_replies_reveal_no_secrets_when_acls_are_enabled(target: SimTarget) -> None:
    runner = InteractiveSteps(target, {}, target.now, acl=True)
    assert "wrote app/db (user=alice)" in runner.do(WRITE)
    assert runner.do(READ) == "read app/db (user=(secret)) through n2"
    assert "alice" not in runner.script
    assert run_simulated(parse(runner.script, "again"), 1, lambda _: None).reason == ""
    lock = target.call("n1", Call("PUT", "/v1/var/locked?lock-acquire", b'{"Lock": {"TTL": "10s"}}'))
    assert target.wait(lambda: lock.reply is not None, 10)
    assert lock.reply is not None
    assert (lock.reply.status, '"ID"' in lock.reply.body) == (200, True)
    assert runner.do({"operator": {"node": "n1", "get": "/v1/var/locked"}}) == "read locked (no items) through n1"
    for path in ("/v1/acl/tokens", "/v1/var/a?cas=0", "/v1/operator/snapshot"):
        with pytest.raises(Refused, match="this request needs a token"):
            runner.do({"operator": {"get": path}})


def test_external_faults_are_recorded_as_steps() -> None:
    before = ObservedFaults(frozenset({"n1"}), frozenset({"n2", "n3"}), frozenset({"n4"}))
    now = ObservedFaults(frozenset({"n2"}), frozenset({"n5"}), frozenset({"n1"}))
    recorded = [
        {"resume": "n3"},
        {"restart": "n1"},
        {"crash": "n2"},
        {"pause": "n5"},
        {"heal": "all"},
        {"isolate": "n1"},
    ]
    assert list(changes(before, now)) == recorded
    assert list(changes(now, now)) == []


def test_replayed_cut_between_followers_takes_effect(runner: InteractiveSteps, target: SimTarget) -> None:
    one, other = (name for name in target.names if name != target.leader())
    runner.do({"link": {"from": one, "to": other, "cut": True}})
    report = run_simulated(parse(runner.script, "again"), 1, lambda _: None)
    assert (report.verdict, report.reason) == ("pass", "")


def test_disk_and_clock_faults_are_recorded() -> None:
    target = SimTarget(scenario_from_head({"name": NAME, "disks": {"form": "bytes"}}, NAME), 7)
    assert target.wait(lambda: target.leader() is not None, 10)
    runner = InteractiveSteps(target, {}, target.now)
    leader = str(target.leader())
    one, other = (name for name in target.names if name != leader)
    assert f"clock on {one}" in runner.do({"clock": {"node": one, "jump": "5s"}})
    assert f"disk on {leader}" in runner.do({"disk": {"node": leader, "fail": "sync"}})
    assert "shutdown" in runner.do({"operator": {**WRITE["operator"], "node": leader}})
    assert target.wait(lambda: target.leader() not in (None, leader), 10)
    runner.notice({"crash": leader})  # the disk fault caused this crash
    assert "crash" not in runner.script
    runner.do({"disk": {"node": leader, "repair": True}})
    assert runner.do({"restart": leader}) == f"restarted {leader}"
    runner.do({"disk": {"node": leader, "repair": True}})  # the disk is no longer faulty
    runner.notice({"crash": leader})
    assert f"crash: {leader}" in runner.script
    target.fault_table.world.crash(leader)
    assert runner.do({"wipe": other}) == f"wiped the disk on {other}"
    assert runner.do({"restart": other}) == f"restarted {other}"
    report = run_simulated(parse(runner.script, "again"), 1, lambda _: None)
    assert (report.verdict, report.reason) == ("pass", "")


def test_crash_with_wipe_replies_with_the_server_name(runner: InteractiveSteps, target: SimTarget) -> None:
    leader = str(target.leader())
    step = {"crash": "leader", "wipe": True}
    assert runner.do(step) == f"wiped the disk on {leader}"
    assert not target.is_up(leader)
    assert step in read(runner.script)["steps"]


def test_messages_are_held_and_released(runner: InteractiveSteps, target: SimTarget) -> None:
    follower = next(name for name in target.names if name != target.leader())
    hold = {"kind": "heartbeat", "to": follower, "limit": 1}
    assert "as m1" in runner.do({"hold": hold})
    assert runner.holds == {"m1": hold}
    target.wait(lambda: False, 0.2)
    assert "1 message" in runner.do({"deliver": "m1"})
    assert runner.holds == {}
    with pytest.raises(Refused, match="deliver m1: this hold has already ended"):
        runner.do({"deliver": "m1"})
    recorded = read(runner.script)["steps"]
    assert recorded[-3:] == [{"until": {"held": "m1"}}, {"deliver": "m1"}, {"run": "1s"}]
    assert run_simulated(parse(runner.script, "again"), 2, lambda _: None).verdict == "pass"


@pytest.mark.parametrize(
    ("step", "why"),
    [
        ({"resume": "n1"}, "resume n1: n1 is not paused"),
        ({"heal": "all"}, "heal all: no server was isolated"),
        ({"crash": "n7"}, "unknown server 'n7'"),
        ({"run": "1s"}, "'run' can't be run manually"),
        ({"exec": "true"}, "'exec'"),
        ({}, "a step must be a mapping"),
    ],
)
def test_rejected_steps_are_not_recorded(runner: InteractiveSteps, step: dict[str, str], why: str) -> None:
    with pytest.raises(Refused, match=why) as rejection:
        runner.do(step)
    assert isinstance(rejection.value, NoEffect) == bool(step.keys() & {"resume", "heal"})
    assert runner.script == ""


def test_full_recording_is_still_a_valid_scenario(runner: InteractiveSteps, target: SimTarget) -> None:
    for _ in range(MAX_STEPS // 4):
        leader = str(target.leader())
        runner.do({"crash": leader})
        target.wait(lambda down=leader: target.leader() not in (None, down), 10)  # type: ignore[misc]
        runner.do({"restart": leader})
        runner.do({"pause": leader})
        runner.do({"resume": leader})
    assert FULL in runner.script
    assert len(parse(runner.script, "long").steps) > 100


@pytest.mark.parametrize(
    ("step", "why"),
    [
        ({"operator": {"put": "/v1/var/a", "send": {"Items": {"b": "c"}}}}, "no leader, so nothing was written"),
        ({"operator": {"get": "/v1/var/a"}}, "no leader, so nothing was read"),
        ({"crash": "leader"}, "no leader, so no server was killed"),
        ({"remove": "n1"}, "no leader, so no server was removed"),
        ({"pause": "n1"}, "needs a server that is up, and n1 isn't one"),
    ],
)
def test_action_without_a_server_says_why(runner, step, why):
    runner.do({"crash": "all"})
    with pytest.raises(Refused, match=why):
        runner.do(step)


def test_rollback_is_explained_in_full(runner, target):
    runner.do(WRITE)
    target.wait(lambda: False, 1)
    first, second = (name for name in target.names if name != target.leader())
    runner.do({"disk": {"node": first, "stall": "forever"}})
    with pytest.raises(Refused, match="rolled back") as refusal:
        runner.do({"remove": second})
    assert "..." not in str(refusal.value)


def test_repair_clears_every_fault_and_leaves_a_removed_server_down(runner, target):
    leader = str(target.leader())
    removed, member = (name for name in target.names if name != leader)
    for step in (
        {"crash": removed},
        {"remove": removed},
        {"hold": {"to": member}},
        {"clock": {"node": leader, "rate": 2}},
        {"disk": {"node": member, "stall": "forever"}},
        {"link": {"from": leader, "to": member, "loss": "50%"}},
        {"pause": leader},
        {"crash": member},
    ):
        runner.do(step)
    assert runner.do({"repair": "all"}) == f"cleared all faults, and restarted {member}"
    assert (runner.holds, target.is_up(removed)) == ({}, False)
    assert runner.do({"repair": "all"}) == "nothing to heal or restart"
    target.wait(lambda: False, 3)
    assert "a majority committed it" in runner.do({"operator": {**WRITE["operator"], "node": leader}})
    assert {"restart": member} in read(runner.script)["steps"]
    assert {"deliver": "m1"} in read(runner.script)["steps"]


def test_recovery_brings_back_every_voter(runner, target):
    runner.do(WRITE)
    target.wait(lambda: False, 1)
    for step in ({"wipe": "n2"}, {"wipe": "n3"}, {"repair": "all"}, {"recover": "n1"}):
        runner.do(step)
    runner.do({"crash": "n1"})
    target.wait(lambda: False, 3)
    assert runner.do(READ) == "read app/db (user=alice) through n2"
