"""Operator steps: leadership transfers and membership changes, with and without `wait`."""

from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.faults.partition_shapes import SHAPES
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import EXPECTATION, INVALID, LIVENESS, PASS, VACUOUS, VIOLATED, Report

HEAD = "name: x\nsteps:\n  - until: {converged: true}\n"
CHANGES = """\
  - transfer: n1
  - until: {leader: n1}
  - change: {n2: non-voter, n3: remove}
  - until: {voters: 1}
  - change: {n2: voter}
  - until: {voters: 2}
  - change: {n3: non-voter}
    via: n2
  - until: {converged: true}
  - change: {n3: voter}
  - until: {voters: 3, converged: true}
"""
GROWN = """\
  - join: 2
    as: fresh
  - until: {voters: 5, converged: true}
  - join: {ids: [b1], voter: false}
  - promote: {ids: [b1], after_stable: 1s}
  - demote: b1
    as: quiet
  - transfer: follower
    as: chief
  - until: {leader: chief}
  - remove: [quiet, n2]
    retry: 20s
  - until: {voters: 4}
"""


def simulate(steps: str) -> Report:
    return run_simulated(parse(HEAD + steps, "x.yaml"), 7, lambda _: None)


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize("steps", [CHANGES, GROWN], ids=["change", "grow and shrink"])
def test_leadership_transfers_and_membership_changes(protocol: int, steps: str) -> None:
    text = f"cluster: {{raft_protocol: {protocol}}}\n{HEAD}{steps}"
    report = run_simulated(parse(text, "x.yaml"), 7, lambda _: None)
    assert report.verdict == PASS, report.reason


def test_random_selectors_skip_removed_servers() -> None:
    report = simulate("  - change: {n1: remove, n2: remove}\n  - put: 20\n  - until: {voters: 1}\n")
    assert report.verdict == PASS, report.reason


@pytest.mark.parametrize(
    ("step", "verdict", "failed_check", "reason"),
    [
        (
            "change: {n1: remove, n2: remove, n3: remove}",
            VIOLATED,
            EXPECTATION,
            "was rejected: 400 nothing was changed: no voters would remain",
        ),
        ("transfer: dead", VIOLATED, LIVENESS, "via n1 didn't complete within 10 s"),
        ("transfer: n1\n    via: dead", VIOLATED, EXPECTATION, "via n2 was rejected: connection refused"),
        ("change: {dead: voter}\n    via: dead\n    wait: false", PASS, "", ""),
        (
            "transfer: dead\n    within: 1ms",
            VIOLATED,
            LIVENESS,
            "via n1 didn't complete within 0.001 s",
        ),
        ("resume: n1", VACUOUS, "", "n1 is not paused"),
    ],
)
def test_operator_step_failures(step: str, verdict: str, failed_check: str, reason: str) -> None:
    report = simulate(f"  - crash: follower:1\n    as: dead\n  - until: {{leader: one}}\n  - {step}\n")
    assert (report.verdict, report.failed_check) == (verdict, failed_check), report.reason
    assert reason in report.reason


def test_stop_start_and_readdress() -> None:
    text = (
        f"cluster: {{raft_protocol: 3}}\n{HEAD}  - pick: follower\n    as: one\n  - stop: one\n"
        "  - until: {leader: one}\n  - put: 3\n  - start: one\n  - readdress: one\n  - until: {converged: true}\n"
        "  - crash: one\n    wipe: true\n  - start: one\n  - until: {converged: true}\n"
    )
    output: list[str] = []
    report = run_simulated(parse(text, "x.yaml"), 7, lambda line: output.append(line.text))
    assert report.verdict == PASS, report.reason
    assert any(line.startswith("readdress one = ") and " -> 127.0.0.1:14648" in line for line in output)


MOVED = "cluster: {raft_protocol: 3}\n" + HEAD


def test_servers_swap_addresses() -> None:
    """Each server stays a voter, as it would after a reschedule that reuses addresses."""
    cycle = """\
  - readdress: {n1: n2.address, n2: n3.address, n3: n1.address}
  - until: {converged: true}
  - run: 10s
  - crash: follower:1
    as: dead
  - readdress: {"follower:1": dead.address}
  - run: 10s
  - restart: dead
    starts: false
  - readdress: dead
  - until: {voters: 3, converged: true}
"""
    report = run_simulated(parse(MOVED + cycle, "x"), 7, print)
    assert report.verdict == PASS, report.reason
    taken = run_simulated(parse(f"{MOVED}  - readdress: {{n1: n2.address}}\n", "x"), 7, print)
    assert taken.verdict == INVALID
    assert "4657 is in use by n2" in taken.reason
    with pytest.raises(BadScenario, match=r"expected a server address such as n2\.address"):
        parse(f"{MOVED}  - readdress: {{n1: n2}}\n", "x")


def test_readdressing_all_servers_requires_a_join() -> None:
    lost = MOVED.replace("3}", "3, retry_join: false}") + "  - readdress: all\n  - run: 5s\n"
    join = "  - operator: {node: n%d, put: '/v1/agent/join?address=${n%d.address}'}\n"
    joined = join % (1, 2) + "  - until: {leader: one}\n    as: new\n" + join.replace("n%d.", "new.") % 3
    output: list[str] = []
    for steps, verdict in (("", VIOLATED), (joined, PASS)):
        text = f"{lost}{steps}  - until: {{leader: one, voters: 3, converged: true}}\n"
        report = run_simulated(parse(text, "x"), 7, lambda line: output.append(line.text))
        assert report.verdict == verdict, report.reason
    assert "readdress all: no server knows the others' new addresses" in output


def test_operator_step_retries_while_there_is_no_leader() -> None:
    cut = "  - crash: [n1, n2]\n  - remove: n1\n    within: 1s\n"
    assert simulate(cut).verdict != PASS
    output = simulate("  - crash: leader\n    as: dead\n  - remove: dead\n    retry: 20s\n  - until: {voters: 2}\n")
    assert output.verdict == PASS, output.reason


@pytest.mark.parametrize(
    ("step", "problem"),
    [
        ("{get: /v1/status/leader}\n    body: ':46'", ""),
        (
            "{node: n2, get: /v1/operator/raft/configuration}\n    body: {Servers: [{Leader: true}, {Voter: true}]}",
            "",
        ),
        (
            "{get: /v1/operator/raft/configuration}\n    body: {Servers: [{Voter: false}]}",
            'expected the body to contain {"Servers": [{"Voter":',
        ),
        ("{get: /v1/nothing}", "expected status 2xx, got 404"),
        ("{get: /v1/nothing}\n    status: 404", ""),
        ("{get: /v1/status/peers}\n    body: banana", "expected the body to contain 'banana', got 200 ["),
        ("{put: /v1/var/x, send: {Items: {a: b}}}\n    body: {Items: {a: b}}", ""),
        ("{delete: '/v1/operator/raft/peer?id=${n2}'}", ""),
        ("{delete: '/v1/operator/raft/peer?address=${n2.address}'}", ""),
        ("{delete: '/v1/operator/raft/peer?id=nobody'}\n    status: 500\n    body: was not found", ""),
    ],
)
def test_operator_step_checks_status_and_body(step: str, problem: str) -> None:
    report = simulate(f"  - operator: {step}\n")
    assert (report.verdict == PASS) == (not problem), report.reason
    assert problem in report.reason


def test_server_that_is_down_or_paused_does_not_respond() -> None:
    down = simulate("  - crash: n2\n  - operator: {node: n2, get: /v1/status/leader}\n")
    assert "got connection refused" in down.reason
    frozen = simulate("  - pause: n2\n  - operator: {node: n2, get: /v1/status/leader}\n    within: 1s\n")
    assert "no response within 1 s" in frozen.reason


def test_operator_step_requires_a_token_with_acls() -> None:
    """A reset file exists only during the request that specifies it."""
    secret = "5d1c4f6e-0b7a-4c35-9a4e-6f2f5c1e8b90"
    first = f"  - operator: {{put: /v1/acl/bootstrap, send: {{BootstrapSecret: {secret}}}}}\n"
    peers = "get: /v1/operator/raft/configuration"
    text = f"cluster: {{acl: true}}\n{HEAD}{first}  - operator: {{{peers}, token: {secret}}}\n"
    again = "  - operator: {put: /v1/acl/bootstrap, reset_file: 3}\n"
    last = f"{again}  - operator: {{{peers}}}\n"
    report = run_simulated(parse(text + last, "x"), 7, lambda _: None)
    assert (report.line, "expected status 2xx, got 403 Permission denied" in report.reason) == (8, True), report.reason


def test_servers_with_a_different_protocol_join() -> None:
    asked = "  - operator: {get: /v1/operator/raft/configuration}\n"
    both = f"{asked}    body: {{Servers: [{{RaftProtocol: 2}}, {{RaftProtocol: 3}}]}}\n"
    assert simulate(f"  - join: {{count: 1, raft_protocol: 3}}\n{both}").verdict == PASS
    assert simulate(f"  - join: 1\n{both}").verdict == VIOLATED


def test_non_member_waits_for_a_membership_change() -> None:
    start, end = "  - join: {ids: [n4], member: false}\n  - run: 2s\n", "  - promote: n4\n    retry: 2s\n"
    assert simulate(f"{start}  - change: {{n4: non-voter}}\n{end}").verdict == PASS
    assert "must be added as a non-voter first" in simulate(start + end).reason
    with pytest.raises(BadScenario, match="can't be combined with 'member: false'"):
        parse(HEAD + "  - join: {count: 1, member: false, voter: true}\n", "x")


def test_removed_server_rejoins() -> None:
    again = "  - join: {ids: [n3]}\n"
    assert simulate(f"  - remove: n3\n{again}  - put: 3\n  - until: {{converged: true}}\n").verdict == PASS
    assert "n3 is already a member, so it can't join" in simulate(f"  - remove: n2\n{again}").reason
    assert "can't change its zone" in simulate("  - remove: n3\n  - join: {ids: [n3], zones: [eu]}\n").reason
    for steps, message in (
        (again, "server 'n3' already exists"),
        ("  - remove: n3\n  - join: {ids: [n3, n3]}\n", "more than once"),
    ):
        with pytest.raises(BadScenario, match=message):
            parse(HEAD + steps, "x")


REMOVED = """\
name: x
cluster: {heartbeat: 100ms, election: [500ms, 1s]}
settings: {autopilot: true, dead_after: 2s}
steps:
  - until: {leader: one}
  - stop: follower:1
    as: first
  - until: {voters: 2}
    within: 20s
  - start: first
"""


@pytest.mark.parametrize("seed", range(5))
def test_server_removed_by_autopilot_gets_no_requests(seed: int) -> None:
    report = run_simulated(parse(f"{REMOVED}  - run: 2s\n  - put: 10\n", "x"), seed, print)
    assert report.verdict == PASS, report.reason


@pytest.mark.parametrize(
    "again",
    [
        "join: {ids: [first]}",
        "operator: {node: first, put: '/v1/agent/join?address=${chief.address}'}\n    body: {num_joined: 1}",
    ],
)
def test_server_removed_by_autopilot_rejoins(again: str) -> None:
    steps = f"{REMOVED}  - pick: leader\n    as: chief\n  - {again}\n"
    report = run_simulated(parse(f"{steps}  - until: {{voters: 3}}\n    within: 30s\n  - put: 10\n", "x"), 7, print)
    assert report.verdict == PASS, report.reason


def test_restoring_a_snapshot_while_clients_are_running() -> None:
    """Writes acknowledged after the snapshot are discarded, which isn't data loss."""
    steps = """\
  - put: 10
  - save: backup
  - put: 5
  - put: {count: 30, clients: 4}
    wait: false
  - restore: backup
  - put: 3
  - run: 1s
expect: {acked: present}
"""
    clients = "clients: [{name: app, count: 3, keys: 3, rate: 100/s}]\n"
    report = run_simulated(parse(clients + HEAD + steps, "x"), 7, print)
    assert report.verdict == PASS, report.reason
    lost = steps.replace("  - restore: backup\n", "  - operator: {put: /v1/operator/snapshot}\n    status: 500\n")
    assert simulate(lost).verdict == PASS
    with pytest.raises(BadScenario, match="unknown snapshot 'backup'"):
        parse(HEAD + "  - restore: backup\n", "x")


def test_response_value_is_kept_for_later_steps() -> None:
    lock = "put: '/v1/var/job?lock-acquire', send: {Items: {a: 'say \"${n1}\"'}, Lock: {TTL: 60s}}"
    steps = f"""\
  - operator: {{{lock}}}
    keep: {{lock: Lock.ID, what: Items.a}}
  - operator: {{put: '/v1/var/job?lock-renew', send: {{Lock: {{ID: "${{lock}}"}}}}}}
  - operator: {{put: '/v1/var/copy', send: {{Items: {{a: "${{what}} ${{n1.address}}", b: "${{HOME}}"}}}}}}
  - operator: {{get: '/v1/var/copy?note=${{what}}'}}
    body: {{Items: {{a: 'say "127.0.0.1:4647" 127.0.0.1:4647'}}}}
  - operator: {{get: /v1/var/copy}}
    body: "{{HOME}}"
"""
    assert simulate(steps).verdict == PASS, simulate(steps).reason
    missing = simulate("  - operator: {get: /v1/status/peers}\n    keep: {first: 7.ID}\n")
    assert "can't keep first: 7.ID not found in 200 [" in missing.reason


def test_server_group_can_be_indexed() -> None:
    steps = """\
  - pick: [n1, n3]
    as: two
  - transfer: two.1
  - until: {leader: two.1}
  - crash: two.0
  - check: {node: n2, term: two.1.term}
  - operator: {delete: "/v1/operator/raft/peer?address=${two.0.address}"}
  - until: {voters: 2}
"""
    assert simulate(steps).verdict == PASS, simulate(steps).reason
    assert "'two.2' doesn't match any server" in simulate("  - pick: [n1, n3]\n    as: two\n  - crash: two.2\n").reason
    with pytest.raises(BadScenario, match=r"unknown server 'one\.1'"):
        parse(HEAD + "  - crash: one.1\n", "x")


def test_repeat_step() -> None:
    output: list[str] = []
    steps = "  - repeat: 3\n    steps: [{crash: n1}, {run: 100ms}, {restart: n1}]\n  - until: {converged: true}\n"
    report = run_simulated(parse(HEAD + steps, "x"), 7, lambda line: output.append(line.text))
    assert report.verdict == PASS, report.reason
    assert output.count("crash n1 = n1") == 3
    with pytest.raises(BadScenario, match="at most 2000 steps"):
        parse(HEAD + "  - repeat: 2000\n    steps: [{put: 1}]\n", "x")


def test_expected_body_interpolates_servers() -> None:
    peers = "  - pick: n2\n    as: x\n  - operator: {get: /v1/operator/raft/configuration}\n    body: "
    assert simulate(peers + '{Servers: [{Address: "${x.address}", ID: "${x}"}]}\n').verdict == PASS
    with pytest.raises(BadScenario, match="unknown server 'y'"):
        parse(HEAD + peers + '{Servers: [{ID: "${y}"}]}\n', "x")


def test_streamed_responses_need_live_servers() -> None:
    assert "only available with -live" in simulate("  - operator: {get: /v1/event/stream}\n").reason


@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize("nodes", [3, 5])
def test_partition_shapes(shape: str, nodes: int) -> None:
    text = f"cluster: {{nodes: {nodes}}}\n{HEAD}  - partition: {shape}\n  - run: 5s\n"
    report = run_simulated(parse(f"{text}  - heal: all\n  - until: {{converged: true}}\n", "x"), 3, lambda _: None)
    assert report.verdict == PASS, report.reason


def test_ring_partition_gives_each_server_a_different_majority() -> None:
    names = ("n1", "n2", "n3", "n4", "n5")
    cut = SHAPES["ring"](names)
    heard = {frozenset(src for src in names if (src, dst) not in cut) for dst in names}
    assert len(heard) == 5
    assert all(len(group) == 3 for group in heard)


def test_disk_models() -> None:
    slow = run_simulated(parse(f"disks: {{sync: [90ms, 90ms]}}\n{HEAD}  - put: 10\n", "x"), 7, lambda _: None)
    fast = simulate("  - put: 10\n")
    assert slow.verdict == fast.verdict == PASS
    assert (slow.virtual_s or 0) > (fast.virtual_s or 0) + 10 * 0.09
    in_bytes = parse(f"disks: {{form: bytes, save: [1s, 2s]}}\n{HEAD}  - run: 1s\n", "x")
    assert (in_bytes.disks.model.form, in_bytes.disks.model.save_max_s) == ("bytes", 2.0)


@pytest.mark.live
def test_operator_steps_on_live_servers(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "changes.yaml"
    file.write_text(HEAD + CHANGES)
    assert main(["run", str(file), "-live", "-slack=6"]) == 0, capsys.readouterr().out


def test_selecting_servers_by_zone() -> None:
    text = """
name: x
cluster: {nodes: [{id: a1, zone: eu}, {id: a2, zone: us}, {id: a3, zone: us}]}
steps:
  - crash: {zone: eu}
  - until: {leader: one}
  - join: {count: 1, zones: [ap]}
  - crash: {zone: ap}
"""
    output: list[str] = []
    report = run_simulated(parse(text, "x.yaml"), 1, lambda line: output.append(line.text))
    assert report.verdict == PASS, report.reason
    assert {"crash zone: eu = a1", "crash zone: ap = n1"} <= set(output)
