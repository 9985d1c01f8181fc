"""Interactive steps, and the scenario that records them. For real servers see tests/web/browser/test_hand.py."""

from __future__ import annotations

import pytest

from raftsim.base.errors import Refused
from raftsim.scenario.interactive.live_steps import ObservedFaults, changes
from raftsim.scenario.interactive.user_steps import FULL, NAME, InteractiveSteps
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.read_scenario import headed
from raftsim.scenario.language.yaml_output import read
from raftsim.scenario.model.operator_calls import Call
from raftsim.scenario.runner import play_simulated
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps.run_context import Line

WRITE = {"operator": {"node": "n1", "put": "/v1/var/app/db", "send": {"Items": {"user": "alice"}}}}
READ = {"operator": {"node": "n2", "get": "/v1/var/app/db"}}


@pytest.fixture
def target() -> SimTarget:
    target = SimTarget(headed({"name": NAME}, NAME), 7)
    assert target.wait(lambda: target.leader() is not None, 10)
    return target


@pytest.fixture
def step_runner(target: SimTarget) -> InteractiveSteps:
    return InteractiveSteps(target, {}, target.now)


def test_steps_are_recorded_and_can_be_repeated(desk: InteractiveSteps, target: SimTarget) -> None:
    assert desk.script == ""
    leader = str(target.leader())
    other, third = (name for name in target.names if name != leader)
    assert desk.do(WRITE) == "n1 answers: user=alice is written, and a majority has it"
    assert desk.do({"transfer": other}) == f"{other} leads"
    assert desk.do({"isolate": "leader"}) == f"{other} is cut off"
    target.wait(lambda: False, 3)
    assert desk.do({"heal": "all"}) == "every link is mended"
    assert desk.do({"crash": third}) == f"{third} was killed"
    assert desk.do({"restart": third}) == f"{third} runs again"
    assert desk.do(READ) == "n2 answers: user=alice"
    assert desk.do({"operator": {"get": "/v1/var/none"}}).endswith("answers 404 variable not found")

    told: list[Line] = []
    report = play_simulated(parse(desk.script, "again"), 1, told.append)
    assert (report.verdict, report.reason) == ("pass", "")
    assert f"isolate leader = {other}" in [line.text for line in told]
    steps = read(desk.script)["steps"]
    assert steps[-2:] == [{"operator": {"get": "/v1/var/none"}, "status": 404}, {"run": "1s"}]
    assert {"run": "3s"} in steps


def test_with_acls_the_page_tells_no_secrets(target: SimTarget) -> None:
    desk = InteractiveSteps(target, {}, target.now, acl=True)
    assert desk.do(WRITE) == "n1 answers: user=alice is written, and a majority has it"
    assert desk.do(READ) == "n2 answers: user=(secret)"
    assert "alice" not in desk.script
    assert play_simulated(parse(desk.script, "again"), 1, lambda _: None).reason == ""
    lock = target.call("n1", Call("PUT", "/v1/var/locked?lock-acquire", b'{"Lock": {"TTL": "10s"}}'))
    assert target.wait(lambda: lock.reply is not None, 10)
    assert lock.reply is not None
    assert (lock.reply.status, '"ID"' in lock.reply.body) == (200, True)
    assert desk.do({"operator": {"node": "n1", "get": "/v1/var/locked"}}) == "n1 answers: "
    for path in ("/v1/acl/tokens", "/v1/var/a?cas=0", "/v1/operator/snapshot"):
        with pytest.raises(Refused, match="this request needs a token"):
            desk.do({"operator": {"get": path}})


def test_changes_by_other_commands_become_steps() -> None:
    before = ObservedFaults(frozenset({"n1"}), frozenset({"n2", "n3"}), frozenset({"n4"}))
    now = ObservedFaults(frozenset({"n2"}), frozenset({"n5"}), frozenset({"n1"}))
    told = [{"resume": "n3"}, {"restart": "n1"}, {"crash": "n2"}, {"pause": "n5"}, {"heal": "all"}, {"isolate": "n1"}]
    assert list(changes(before, now)) == told
    assert list(changes(now, now)) == []


def test_a_repeated_cut_between_two_followers_has_an_effect(desk: InteractiveSteps, target: SimTarget) -> None:
    one, other = (name for name in target.names if name != target.leader())
    desk.do({"link": {"from": one, "to": other, "cut": True}})
    report = play_simulated(parse(desk.script, "again"), 1, lambda _: None)
    assert (report.verdict, report.reason) == ("pass", "")


def test_disks_and_clocks() -> None:
    target = SimTarget(headed({"name": NAME, "disks": {"form": "bytes"}}, NAME), 7)
    assert target.wait(lambda: target.leader() is not None, 10)
    desk = InteractiveSteps(target, {}, target.now)
    leader = str(target.leader())
    one, other = (name for name in target.names if name != leader)
    assert desk.do({"clock": {"node": one, "jump": "5s"}}) == f"the clock of {one} has changed"
    assert desk.do({"disk": {"node": leader, "fail": "sync"}}) == f"the disk of {leader} has changed"
    assert "shutdown" in desk.do({"operator": {**WRITE["operator"], "node": leader}})
    assert target.wait(lambda: target.leader() not in (None, leader), 10)
    desk.notice({"crash": leader})  # the crash was a consequence of the broken disk
    assert "crash" not in desk.script
    desk.do({"disk": {"node": leader, "mend": True}})
    assert desk.do({"restart": leader}) == f"{leader} runs again"
    desk.do({"disk": {"node": leader, "mend": True}})  # the disk is not broken any more
    desk.notice({"crash": leader})
    assert f"crash: {leader}" in desk.script
    target.crash(leader)
    assert desk.do({"wipe": other}) == f"{other} has lost its disk"
    assert desk.do({"restart": other}) == f"{other} runs again"
    report = play_simulated(parse(desk.script, "again"), 1, lambda _: None)
    assert (report.verdict, report.reason) == ("pass", "")


def test_messages_are_held_and_released(desk: InteractiveSteps, target: SimTarget) -> None:
    follower = next(name for name in target.names if name != target.leader())
    wish = {"kind": "heartbeat", "to": follower, "limit": 1}
    assert desk.do({"hold": wish}) == f"hold heartbeat to {follower} (as m1)"
    assert desk.holds == {"m1": wish}
    target.wait(lambda: False, 0.2)
    assert desk.do({"deliver": "m1"}) == "deliver m1  1 message"
    assert desk.holds == {}
    with pytest.raises(Refused, match="deliver m1: this hold has ended"):
        desk.do({"deliver": "m1"})
    told = read(desk.script)["steps"]
    assert told[-3:] == [{"until": {"held": "m1"}}, {"deliver": "m1"}, {"run": "1s"}]
    assert play_simulated(parse(desk.script, "again"), 2, lambda _: None).verdict == "pass"


@pytest.mark.parametrize(
    ("step", "why"),
    [
        ({"restart": "n1"}, "'n1' finds no such server that is down"),
        ({"heal": "all"}, "heal all: no server was isolated"),
        ({"crash": "n7"}, "unknown server 'n7'"),
        ({"run": "1s"}, "'run' is nothing to do by hand"),
        ({}, "a step must be a mapping"),
    ],
)
def test_refused_steps_are_not_recorded(desk: InteractiveSteps, step: dict[str, str], why: str) -> None:
    with pytest.raises(Refused, match=why):
        desk.do(step)
    assert desk.script == ""


def test_a_full_recording_is_still_a_valid_scenario(desk: InteractiveSteps, target: SimTarget) -> None:
    for _ in range(20):
        leader = str(target.leader())
        desk.do({"crash": leader})
        target.wait(lambda down=leader: target.leader() not in (None, down), 10)  # type: ignore[misc]
        desk.do({"restart": leader})
        desk.do({"pause": leader})
        desk.do({"resume": leader})
    assert FULL in desk.script
    assert len(parse(desk.script, "long").steps) > 100
