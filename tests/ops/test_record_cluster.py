"""`raftsim record`: converting a live cluster's history into a scenario."""

from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.faults.kinds.links import CutLinks
from raftsim.faults.kinds.processes import Crash, Pause
from raftsim.faults.partition_shapes import links_between_groups
from raftsim.local_cluster import action_log, history
from raftsim.local_cluster.cluster import LocalCluster, leader_of
from raftsim.local_cluster.cluster_spec import ClusterSpec, NodePlan, Plan
from raftsim.local_cluster.history import HistoryEvent
from raftsim.ops.record_cluster import ScenarioFromLog
from raftsim.scenario.language.load import load, parse
from raftsim.scenario.language.write_faults import fault_steps
from raftsim.scenario.language.yaml_output import Step, read, write
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import PASS
from tests.polling import wait_until

PLAN = Plan(ClusterSpec(), tuple(NodePlan(f"n{i}", f"id{i}", 4000 + i, 5000 + i, "") for i in (1, 2, 3, 4)))
STARTUP = [
    HistoryEvent(0.1, history.MEMBERS, "n1", "index=1 voters=id1,id2,id3"),
    HistoryEvent(1.0, history.ROLE, "n1", "leader"),
    *(HistoryEvent(1.1, action_log.START, name) for name in ("n1", "n2", "n3")),
]


def recorded_steps(*events: HistoryEvent) -> list[str]:
    """Return the recorded steps in short form, without the fixed opening and closing steps."""
    recorded = ScenarioFromLog(PLAN, [*STARTUP, *events])
    steps = [" ".join(f"{verb} {value}" for verb, value in step.items()) for step in recorded.steps[2:]]
    return steps[: steps.index("put 5") - 2]


@pytest.mark.parametrize(("step", "heals"), [({"isolate": "n2"}, False), (None, True)], ids=["current", "before 0.7.0"])
def test_restart_only_ends_an_isolation_from_an_old_log(step, heals) -> None:
    steps = recorded_steps(
        HistoryEvent(5.0, action_log.ISOLATE, "n2", step=step), HistoryEvent(6.0, action_log.RESTART, "n2")
    )
    assert {"isolate n2", "restart n2"} <= set(steps)
    assert ("heal all" in steps) == heals


def test_recorded_steps_keep_names_and_leaders() -> None:
    assert recorded_steps(
        HistoryEvent(5.0, Crash.name, "n1"),
        HistoryEvent(6.0, history.ROLE, "n3", "candidate"),
        HistoryEvent(6.1, history.ROLE, "n3", "leader"),
        HistoryEvent(9.0, action_log.RESTART, "n1"),
        HistoryEvent(90.0, Pause.name, "n2"),
    ) == [
        "until {'leader': 'one'}",
        "transfer n1",
        "until {'leader': 'n1'}",
        "crash n1",
        "run 4s",
        "until {'leader': 'one'}",
        "transfer n3",
        "until {'leader': 'n3'}",
        "restart n1",
        "run 10s",
        "pause n2",
    ]


def test_faults_are_recorded_and_cleared() -> None:
    link = {"link": {"from": ["n1"], "to": ["n2", "n4"], "delay": "5ms"}}
    disk = {"disk": {"node": "n2", "fail": "sync"}}
    recorded = recorded_steps(
        HistoryEvent(2.0, action_log.STEP, "", step=link),
        HistoryEvent(2.0, action_log.STEP, "n2", step=disk),
        HistoryEvent(2.0, action_log.CLEAR, ""),
        HistoryEvent(2.0, action_log.RESTART, "n2"),
    )
    assert recorded[3:] == [
        "link {'from': ['n1'], 'to': ['n2'], 'delay': '5ms'}",  # n4 never joined
        "disk {'node': 'n2', 'fail': 'sync'}",
        "heal all",
        "disk {'node': 'n2', 'repair': True}",
        "crash n2",
        "restart n2",
    ]


def test_membership_changes_are_recorded() -> None:
    transfer = "PUT path=/v1/operator/raft/transfer-leadership?address=127.0.0.1%3A5002 status="
    recorded = recorded_steps(
        HistoryEvent(2.0, history.REQUEST, "n1", f"{transfer}500"),
        HistoryEvent(3.0, history.REQUEST, "n1", f"{transfer}200"),
        HistoryEvent(3.1, history.ROLE, "n1", "follower"),
        HistoryEvent(3.2, history.ROLE, "n2", "leader"),
        HistoryEvent(4.2, history.MEMBERS, "n2", "index=7 voters=id1,id2,id3 non-voters=id4"),
        HistoryEvent(5.2, history.MEMBERS, "n2", "index=8 voters=id2,id3,id4 outgoing=id1,id2,id3"),
        HistoryEvent(5.2, history.MEMBERS, "n2", "index=9 voters=id2,id3,id4"),
        HistoryEvent(5.2, history.MEMBERS, "n3", "index=7 voters=id1,id2,id3 non-voters=id4"),
    )
    assert recorded == [
        "transfer n2",
        "until {'leader': 'n2'}",
        "run 1.2s",
        "join {'ids': ['n4'], 'voter': False}",
        "run 1s",
        "remove n1",
        "promote n4",
    ]


def test_delays_are_rounded_up() -> None:
    times = (2.0, 2.003, 2.103, 2.2031, 3.4)
    recorded = recorded_steps(
        *(HistoryEvent(time_s, (Pause.name, action_log.RESUME)[i % 2], "n2") for i, time_s in enumerate(times))
    )
    assert recorded[3:] == [
        "pause n2", "run 100ms", "resume n2", "run 100ms", "pause n2", "run 100ms", "resume n2", "run 1.2s", "pause n2"
    ]  # fmt: skip


def test_unsupported_changes_are_listed_and_the_length_is_limited() -> None:
    other = HistoryEvent(2.0, history.REQUEST, "n1", "PUT path=/v1/operator/autopilot/configuration?cas=3 status=200")
    assert ScenarioFromLog(PLAN, [*STARTUP, other]).left_out == [
        "PUT /v1/operator/autopilot/configuration?cas=3: the server didn't log its details"
    ]
    endless = [HistoryEvent(2.0 + i, (Pause.name, action_log.RESUME)[i % 2], "n2") for i in range(1000)]
    whole = ScenarioFromLog(PLAN, [*STARTUP, *endless[:900]])
    assert (whole.action_count, whole.left_out) == (900, [])
    full = ScenarioFromLog(PLAN, [*STARTUP, *endless])
    assert full.left_out == [f"the actions after the first {full.action_count}, which don't fit in a scenario"]
    election = HistoryEvent(200.0, history.ROLE, "n3", "leader")
    assert not ScenarioFromLog(PLAN, [*STARTUP, *endless[: full.action_count], election]).left_out
    recovery = HistoryEvent(2.0, history.RECOVERY, "n1", "peers.json")
    assert ScenarioFromLog(PLAN, [*STARTUP, recovery]).left_out == ["the recovery of n1 with peers.json"]


@pytest.mark.parametrize("groups", ["ab cd ef", "abc def", "a b c d e f", "f abcde", "abc cdef"])
def test_partition_is_one_step(groups: str) -> None:
    cuts = links_between_groups("abcdef", groups.split())
    assert fault_steps(CutLinks(frozenset(cuts)), "abcdef") == [{"partition": [*map(list, groups.split())]}]


def test_one_way_cut_is_one_step() -> None:
    cuts = frozenset((src, dst) for src in "ab" for dst in "cd")
    assert fault_steps(CutLinks(cuts), "abcd") == [{"link": {"from": ["a", "b"], "to": ["c", "d"], "cut": True}}]


DURABLE, NO_LEADER = [{"acked": "present"}], [{"leader": "none"}]


@pytest.mark.parametrize(
    ("actions", "expected"),
    [
        pytest.param("crash n1", DURABLE, id="election after a crash"),
        pytest.param("isolate n1", DURABLE, id="election after an isolation"),
        pytest.param("pause n1, resume n1", DURABLE, id="election after a pause"),
        pytest.param("crash n1, crash n2, restart n2", DURABLE, id="quorum just restored"),
        pytest.param("pause n2", DURABLE, id="paused follower"),
        pytest.param("pause n2, pause n3, restart n2", DURABLE, id="restart ends a pause"),
        pytest.param("crash n2, crash n3", NO_LEADER, id="leader about to step down"),
        pytest.param("isolate n1, pause n2", NO_LEADER, id="isolated leader about to step down"),
        pytest.param("crash n1, wipe n2, restart n2", [], id="quorum needs a wiped server"),
        pytest.param("pause n2, resume n2, " * 50 + "crash n1, crash n2", NO_LEADER, id="long"),
    ],
)
def test_recording_that_ends_before_the_cluster_settles_replays(actions: str, expected: list[Step]) -> None:
    events = [HistoryEvent(2.0 + 0.3 * i, *action.split()) for i, action in enumerate(actions.split(", "))]
    assert_replays(events, expected)


def test_truncated_recording_replays(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("raftsim.scenario.interactive.recorded_steps.MAX_STEPS", 40)
    actions = ("pause n2, resume n2, " * 10 + "crash n1, crash n2").split(", ")
    assert_replays([HistoryEvent(2.0 + 0.3 * i, *action.split()) for i, action in enumerate(actions)], DURABLE)


def assert_replays(events: list[HistoryEvent], expected: list[Step]) -> None:
    recorded = ScenarioFromLog(PLAN, [*STARTUP, *events])
    assert recorded.expectations() == expected
    text = write({"name": "recorded", "steps": recorded.steps, **({"expect": expected} if expected else {})}, ())
    for seed in range(3):
        report = run_simulated(parse(text, "recorded.yaml"), seed, lambda _: None)
        assert report.verdict == PASS, report.reason


@pytest.mark.parametrize(
    ("actions", "gap_s", "expected"),
    [
        ("wipe n2, restart n2, wipe n3, restart n3", 5.0, DURABLE),
        ("wipe n2, restart n2, crash n3", 5.0, DURABLE),
        ("wipe n2, restart n2, crash n3", 0.001, []),
        ("wipe n2, crash n3, restart n2, restart n2", 5.0, []),
    ],
)
def test_wiped_server_counts_once_a_leader_has_returned_its_vote(
    actions: str, gap_s: float, expected: list[Step]
) -> None:
    events = [HistoryEvent(2.0 + gap_s * i, *action.split()) for i, action in enumerate(actions.split(", "))]
    assert_replays(events, expected)


def test_action_log_is_bounded_and_tolerates_torn_writes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(action_log, "MAX_BYTES", 100)
    for second in range(10):
        action_log.note(tmp_path, action_log.Action(second, Crash.name, "n1"))
    found = action_log.read(tmp_path)
    assert 1 < len(found) < 5
    (tmp_path / "doings.jsonl").write_text('{"time": 1, "what": "kill", "node": "n1"}\n{"time": 2, "wh')
    assert action_log.read(tmp_path) == [action_log.Action(1, Crash.name, "n1")]


@pytest.mark.integration
@pytest.mark.live
def test_record_a_live_cluster(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    assert main(["record"]) == 4
    spec = ClusterSpec(http_port=0, rpc_port=0, faults=True)
    cluster = LocalCluster.create(tmp_path / "clusters" / "default", spec, tied=True)
    try:
        cluster.start()
        first = cluster.await_leader(60)
        assert first
        assert main(["record"]) == 3
        cluster.kill(first.name)
        second = cluster.await_leader(60)
        assert second
        monkeypatch.setenv("NOMAD_ADDR", f"http://{second.http_address}")
        assert main(["operator", "raft", "remove-peer", f"-peer-address={first.rpc_address}"]) == 0
        cluster.isolate(second.name)
        wait_until(lambda: leader_of(cluster.status()) is None)
        assert len(cluster.heal()) == 2
        assert main(["record", "-o=outage.yaml"]) == 0
        assert main(["record", "-o=outage.yaml"]) == 2
        monkeypatch.setattr(action_log, "MAX_BYTES", 1)
        assert main(["record", "-o=incomplete.yaml"]) == 1
    finally:
        cluster.destroy()
    out, err = capsys.readouterr()
    assert "4 actions" in out
    assert "raftsim run outage.yaml" in out
    assert "already exists" in err
    assert "incomplete.yaml is incomplete" in err
    verbs = [line.strip(" -") for line in (tmp_path / "outage.yaml").read_text().splitlines()]
    actions = [line for line in verbs if line.startswith(("crash", "remove", "isolate", "heal"))]
    assert actions == [f"crash: {first.name}", f"remove: {first.name}", f"isolate: {second.name}", "heal: all"]
    assert load("outage.yaml").name == "outage"
    assert main(["run", "outage.yaml", "-seed=1"]) == 0


def test_transfer_to_an_unknown_server_is_listed() -> None:
    path = "/v1/operator/raft/transfer-leadership?id=stranger"
    transfer = HistoryEvent(2.0, history.REQUEST, "n1", f"PUT path={path} status=200")
    assert ScenarioFromLog(PLAN, [*STARTUP, transfer]).left_out == [
        f"PUT {path}: it names a server that isn't in this cluster"
    ]


@pytest.mark.integration
@pytest.mark.live
def test_record_a_recovery(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    monkeypatch.delenv("NOMAD_ADDR", raising=False)
    monkeypatch.chdir(tmp_path)
    spec = ClusterSpec(http_port=0, rpc_port=0, faults=True)
    cluster = LocalCluster.create(tmp_path / "clusters" / "default", spec)
    try:
        cluster.start()
        assert cluster.await_leader(60)
        cluster.wipe("n2")
        cluster.wipe("n3")
        assert main(["cluster", "recover", "-yes"]) == 0
        assert main(["record", "-o=recovery.yaml"]) == 0
    finally:
        cluster.destroy()
    assert {"peers_json": {"node": "n1", "voters": ["n1"]}} in read(Path("recovery.yaml").read_text())["steps"]
    for seed in (1, 2):
        assert main(["run", "recovery.yaml", f"-seed={seed}"]) == 0


def test_start_that_is_logged_after_the_election_that_it_enabled() -> None:
    events = [(Crash.name, "n1"), (Crash.name, "n2"), (history.ROLE, "n3", "leader"), (action_log.START, "n2")]
    assert_replays([HistoryEvent(2.0 + i, *event) for i, event in enumerate(events)], DURABLE)


def test_power_loss_is_recorded_without_a_stop_before_the_restart():
    steps = recorded_steps(HistoryEvent(5.0, action_log.POWER_OFF, "n2"), HistoryEvent(6.0, action_log.RESTART, "n2"))
    assert [step for step in steps if step.endswith("n2")] == ["power_off n2", "restart n2"]
