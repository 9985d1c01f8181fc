"""`raftsim record` reproduces direct requests to the fault API, including what they replace."""

import pytest

from raftsim.cli.main import main
from raftsim.local_cluster import action_log, history
from raftsim.local_cluster.history import HistoryEvent
from raftsim.ops.record_cluster import ScenarioFromLog
from raftsim.scenario.language.yaml_output import write
from tests.ops.test_record_cluster import PLAN, STARTUP

NOW_S = 100.0  # the servers' monotonic time
HEAL = {"heal": "all"}
ISOLATE_N3 = {"partition": [["n3"], ["n1", "n2"]]}
LOSS = {"link": {"from": "n1", "to": "n2", "loss": 0.1}}
STALL = {"disk": {"node": "n2", "stall": "forever"}}
REPAIR = {"disk": {"node": "n2", "repair": True}}
RESTART = [{"stop": "n2"}, {"restart": "n2"}]


def fault(server, jump_s=0, **send):
    path = "/v1/raftsim/fault/link" if "block" in send else "/v1/raftsim/fault"
    details = {"send": send, "now_s": NOW_S, "jump_s": jump_s}
    return {"what": history.REQUEST, "node": server, "detail": f"PUT path={path} status=200", "details": details}


def injected(step, server=""):
    return {"what": action_log.STEP, "node": server, "step": step}


def record(events):
    return ScenarioFromLog(PLAN, [*STARTUP, *(HistoryEvent(2.0 + i, **event) for i, event in enumerate(events))])


CASES = {
    "block and unblock": ([fault("n3", block=["id1", "id2"]), fault("n3", block=[])], [ISOLATE_N3, HEAL]),
    "another server's faults stay": (
        [injected(LOSS), fault("n3", block=["id1", "id2"]), fault("n3", block=[])],
        [{"link": {"from": ["n1"], "to": ["n2"], "loss": 0.1}}, ISOLATE_N3, HEAL, LOSS],
    ),
    "a cut lasts until both ends clear it": (
        [injected(ISOLATE_N3), fault("n3", links={}), fault("n1", links={})],
        [ISOLATE_N3, HEAL, {"partition": [["n1", "n2"], ["n1", "n3"]]}],
    ),
    "clog, model, and a cut between others": (
        [
            fault(
                "n1",
                links={
                    "cuts": [["id2", "id3"]],
                    "clogs": [["id3", "id1", NOW_S + 2]],
                    "models": {"id2": {"loss": 0.1}},
                },
            )
        ],
        [{"link": {"from": "n3", "to": "n1", "clog": "2s"}}, LOSS],
    ),
    "a restart ends direct faults and restores stored ones": (
        [injected(STALL, "n2"), fault("n2", disk={"room": 5000}), {"what": action_log.RESTART, "node": "n2"}],
        [STALL, REPAIR, {"disk": {"node": "n2", "fill": 5000}}, {"crash": "n2"}, REPAIR, STALL, {"restart": "n2"}],
    ),
    "disk": (
        [fault("n2", disk={"sync": {"uniform": [0.03, 0.03]}, "stalled_until": NOW_S + 1}), fault("n2", disk={})],
        [{"disk": {"node": "n2", "slow": 100}}, {"disk": {"node": "n2", "stall": "1s"}}, REPAIR],
    ),
    "clock and apply": (
        [fault("n2", 5, clock={"set_at": NOW_S, "shown": NOW_S + 5, "rate": 2}, apply_s=0.1), fault("n2", apply_s=0)],
        [
            {"clock": {"node": "n2", "rate": 2, "jump": "5s"}},
            {"slow": {"node": "n2", "apply": "100ms"}},
            {"clear_faults": {"slow": "n2"}},
        ],
    ),
    "hold": (
        [
            fault("n2", holds={"h": {"match": {"src": ["id1"], "term": ">= 1"}, "limit": 9}}),
            fault("n2", release={"hold": "h", "verb": "deliver", "numbers": [1, 2]}),
            {"what": action_log.RESTART, "node": "n2"},
        ],
        [
            {"hold": {"from": ["n1"], "to": "n2", "term": ">= 1", "limit": 9}, "as": "hold-1"},
            {"deliver": "hold-1", "count": 2},
            {"drop": "hold-1"},
            *RESTART,
        ],
    ),
}


@pytest.mark.parametrize(("events", "expected"), CASES.values(), ids=CASES)
def test_direct_faults_replay(events, expected, tmp_path) -> None:
    recorded = record(events)
    assert recorded.left_out == []
    assert [step for step in recorded.steps if not step.keys() & {"run", "until", "put", "transfer"}] == expected
    (tmp_path / "a.yaml").write_text(write({"name": "a", "require_effects": False, "steps": recorded.steps}, ()))
    assert main(["run", str(tmp_path / "a.yaml"), "-seed=1"]) == 0


@pytest.mark.parametrize(
    ("event", "reason"),
    [
        (fault("n1", -5, clock={}), "clock back"),
        (fault("n1", clock={"set_at": NOW_S, "shown": NOW_S, "rate": 1e6}), "rate"),
        (fault("n1", disk={"save": {"uniform": [1, 2]}}), "snapshots"),
    ],
)
def test_effect_without_a_step_is_named(event, reason) -> None:
    recorded = record([event])
    (line,) = recorded.left_out
    assert reason in line
    assert recorded.action_count == 0
