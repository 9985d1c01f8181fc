"""Plans with known answers get the right verdict and margins, and a safe order if there is one."""

import threading
import time
from functools import cache
from multiprocessing.process import BaseProcess

import pytest

from raftsim.ops.plan.assessment import Assessment, assess
from raftsim.ops.plan.forecast import forecast_plan
from raftsim.ops.plan.plan import LEADER, format_step
from raftsim.ops.plan.safe_order import NoOrder, safe_order
from raftsim.ops.plan.shortest_scenario import shortest_scenario
from raftsim.ops.plan.verdict_text import verdict
from raftsim.scenario.language.load import parse
from raftsim.scenario.live_runner import run_live
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import PASS, VIOLATED
from tests.ops.plan.plans import PLANS, model, plan, typed_plan

WRITE = [LEADER, {"put": 1, "via": "leader"}]
UNSAFE = [name for name, known in PLANS.items() if known.unsafe is not None]
# Each needs other real events: a stopped server, a removed one, a full disk
FEW = ("stop two of five simultaneously", "replace one of three, the old one first", "fill the disk of one of three")


@cache
def assessed(name: str) -> Assessment:
    return assess(PLANS[name].plan, range(1), 1, lambda _: None)


def counterexample(name: str) -> tuple[str, int]:
    """The shortest scenario that shows why the plan is not safe, and its seed."""
    found = assessed(name)
    assert found.first_problem is not None
    problem = found.rows[found.first_problem].problem
    assert problem is not None
    assert problem.seed is not None
    return shortest_scenario(found.plan, found.first_problem, problem), problem.seed


@pytest.mark.parametrize("name", PLANS)
def test_forecast_tolerance_of_known_plans(name: str) -> None:
    forecast = forecast_plan(PLANS[name].plan)
    tolerances = tuple(prediction.lowest.tolerance for prediction in forecast.predictions)
    # Only a simulation can show when a disk fault stops a server.
    assert tolerances == (PLANS[name].spare[:1] if "disk" in name else PLANS[name].spare)


@pytest.mark.integration
@pytest.mark.parametrize("name", PLANS)
@pytest.mark.sampled(4)
def test_verdict_of_known_plans(name: str) -> None:
    found, known = assessed(name), PLANS[name]
    assert found.first_problem == known.unsafe
    assert tuple(row.members.tolerance for row in found.rows) == known.spare
    assert [row.problem is None for row in found.rows] == [spare > 0 for spare in known.spare]


@pytest.mark.integration
def test_result_is_independent_of_process_count() -> None:
    name = "stop the smaller of two zones"
    found = assess(PLANS[name].plan, range(1), 3, lambda _: None)
    assert found.rows == assessed(name).rows


def test_progress_is_reported_after_every_step_of_every_seed() -> None:
    reports = []
    assess(plan({"name": "x", "cluster": {"nodes": 3}}, "add n4"), range(3), 1, reports.append)
    assert [(report.done, report.total) for report in reports] == [(done, 6) for done in range(7)]
    assert reports[-1].failures == 3 * (8 + 11)


@pytest.mark.integration
@pytest.mark.parametrize("more", [0, 1])
@pytest.mark.parametrize("name", PLANS)
def test_cluster_survives_exactly_the_reported_tolerance(name: str, more: int) -> None:
    plan, members = PLANS[name].plan, assessed(name).rows[-1].members
    crashes = [{"crash": server} for server in members.working[: members.tolerance + more]]
    report = run_simulated(parse(plan.scenario(plan.steps, [*crashes, *WRITE]), ""), 0, lambda _: None)
    assert report.verdict == (VIOLATED if more else PASS)


@pytest.mark.integration
@pytest.mark.parametrize("name", UNSAFE)
def test_counterexample_reproduces_in_simulation(name: str) -> None:
    text, seed = counterexample(name)
    assert run_simulated(parse(text, ""), seed, lambda _: None).verdict == VIOLATED, text


@pytest.mark.integration
@pytest.mark.live
@pytest.mark.parametrize(
    "name", [name if name in FEW else pytest.param(name, marks=pytest.mark.soak) for name in UNSAFE]
)
@pytest.mark.sampled(3)
def test_counterexample_reproduces_on_live_servers(name: str) -> None:
    text, seed = counterexample(name)
    assert run_live(parse(text, ""), seed, 1.0, lambda _: None).verdict == VIOLATED, text


def ordered(nodes: object, do: str, added: int = 0) -> str:
    return "; ".join(map(format_step, safe_order(plan({"name": "x", "cluster": {"nodes": nodes}}, do), added).steps))


@pytest.mark.parametrize(
    ("nodes", "do", "order"),
    [
        (3, "stop n2; remove n2; add n6; promote n6", "add n6; promote n6; remove n2; stop n2"),
        (5, "stop n2; start n2; stop n3; start n3", "stop n2; start n2; stop n3; start n3"),
        (5, "stop n2; stop n3; remove n2; remove n3", "stop n2; remove n2; remove n3; stop n3"),
        (5, "stop n2; transfer n3; stop n1; start n1; start n2", "stop n2; transfer n3; start n2; stop n1; start n1"),
        (
            [{"id": "n1"}, {"id": "n2"}, {"id": "n3"}, {"id": "n4", "voter": False}],
            "demote n1; promote n4",
            "promote n4; demote n1",
        ),
    ],
)
def test_safe_order(nodes: object, do: str, order: str) -> None:
    assert ordered(nodes, do) == order


@pytest.mark.parametrize(
    "typed",
    [
        "add n4 n5 zone eu us; promote n4 n5",
        "add n4 n5 zone eu eu; stop [n1, {zone: eu}]",
        "partition [[n1], [n2, n3]]",
    ],
)
def test_step_text_round_trip(typed: str) -> None:
    head = {"name": "x", "cluster": {"nodes": [{"id": f"n{i}", "zone": "eu"} for i in (1, 2, 3)]}}
    steps = typed_plan(head, typed).steps
    assert "; ".join(map(format_step, steps)) == typed
    assert typed_plan(head, "; ".join(map(format_step, steps))).steps == steps


def test_wait_stays_with_the_step_before_it() -> None:
    unsafe = plan(model("consul", 5), "stop n2; wait 60s; start n2; stop n3; start n3")
    assert "; ".join(map(format_step, safe_order(unsafe).steps)) == "stop n3; start n3; stop n2; wait 60s; start n2"


def test_new_servers_make_some_plans_safe() -> None:
    restart = "stop n2; start n2"
    for added in (0, 1):
        with pytest.raises(NoOrder, match="No order of these steps is safe"):
            ordered(3, restart, added)
    assert ordered(3, restart, 2) == "add n4; promote n4; add n5; promote n5; stop n2; start n2"


def test_no_safe_order_reports_the_reason(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(NoOrder, match="no fault tolerance to start with"):
        ordered(2, "add n3; promote n3")
    with pytest.raises(NoOrder, match="specify servers by name, not as 'leader'"):
        ordered(3, "stop leader")
    monkeypatch.setattr("raftsim.ops.plan.safe_order.MAX_DEAD_ENDS", 3)
    with pytest.raises(NoOrder, match="5 steps have too many orders"):
        ordered(5, "remove n5; stop n4; start n4; stop n3; stop [n1, n2]")


@pytest.mark.integration
def test_ctrl_c_leaves_no_error_in_the_process_pool(monkeypatch: pytest.MonkeyPatch) -> None:
    errors: list[object] = []
    kill = BaseProcess.kill

    def kill_noticed(process: BaseProcess) -> None:
        """Kill the process, and let the pool notice its death before it is shut down."""
        kill(process)
        time.sleep(0.2)

    def interrupt_second(_: object) -> None:
        calls.append(None)
        if len(calls) == 2:
            raise KeyboardInterrupt

    calls: list[None] = []
    monkeypatch.setattr(threading, "excepthook", errors.append)
    monkeypatch.setattr(BaseProcess, "kill", kill_noticed)
    with pytest.raises(KeyboardInterrupt):
        assess(plan({"name": "x", "cluster": {"nodes": 3}}, "add n4"), range(20), 1, interrupt_second)
    assert errors == []


@pytest.mark.parametrize(("product", "is_probed"), [("raftsim", True), ("raftsim", False), ("nomad", False)])
def test_safe_verdict_says_what_was_not_checked(product: str, *, is_probed: bool) -> None:
    head = model(product, 5)
    head["cluster"] |= {"probed": True} if is_probed else {}
    line = verdict(assess(plan(head, "stop n2"), range(1), 1, lambda _: None))
    assert line.startswith("SAFE: ")
    assert line.endswith("(not checked: idle disks, packet loss)") != is_probed
