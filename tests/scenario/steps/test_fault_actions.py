"""Fault steps. A fault that has no effect makes the run vacuous."""

import time
from pathlib import Path
from unittest.mock import MagicMock

import pytest

from raftsim.cli.main import main
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.simulated_only import only_simulated
from raftsim.scenario.live.live_disk import LiveDisk
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_context import Line
from raftsim.scenario.steps.run_report import INVALID, PASS, VACUOUS, VIOLATED, Report
from raftsim.trace.events import FAULT, Event

HEAD = "name: x\nsteps:\n  - until: {leader: one}\n    as: first\n"


def simulate(steps: str, output: list[Line] | None = None) -> Report:
    return run_simulated(parse(HEAD + steps, "x.yaml"), 7, lambda line: None if output is None else output.append(line))


HEARTBEATS = "  - hold: {kind: heartbeat, from: first, to: follower:1, limit: 2}\n    as: h\n"

EFFECTIVE_FAULTS = {
    "hold": HEARTBEATS + "  - until: {held: {h: 2}}\n  - duplicate: h\n  - deliver: h\n    count: 1\n  - drop: h\n",
    "cut": "  - link: {from: first, to: follower:1, cut: true}\n  - run: 1s\n  - heal: all\n",
    "loss": "  - link: {from: first, to: follower:1, loss: 50%}\n  - run: 2s\n",
    "duplicate": "  - link: {from: first, to: follower:1, duplicate: 50%}\n  - run: 2s\n",
    "delay": "  - link: {from: first, to: {others: first}, delay: {long_tail: [5ms, 50ms]}}\n  - run: 1s\n",
    "bandwidth": "  - link: {from: first, to: all, bandwidth: 100kbit, queue_bytes: 900}\n  - put: 50\n",
    "clog": "  - link: {from: first, to: follower:1, clog: 300ms}\n  - run: 1s\n",
    "partition": "  - partition: [[first], [{others: first}]]\n  - run: 1s\n  - heal: all\n",
    "stall": "  - disk: {node: follower:1, stall: 200ms}\n  - put: 3\n",
    "slow disk": "  - disk: {node: follower:1, slow: 100}\n  - put: 3\n",
    "fail": "  - disk: {node: follower:1, fail: write}\n  - put: 3\n    via: first\n  - run: 1s\n",
    "fill": "  - disk: {node: follower:1, fill: 0}\n    as: full\n  - put: {count: 1000, clients: 8}\n    via: first\n",
    "power": "  - disk: {node: follower:1, cut_power: 300}\n    as: dark\n  - put: 9\n    via: first\n"
    "  - restart: dark\n",
    "read-only": "  - disk: {node: follower:1, read_only: true}\n  - put: 3\n    via: first\n",
    "misdirect": "  - disk: {node: follower:1, misdirect: 4096}\n  - put: 3\n",
    "lie": "  - disk: {node: follower:1, lie: true}\n  - put: 3\n",
    "rot": "  - put: 3\n  - crash: follower:1\n    as: bad\n  - disk: {node: bad, rot: 200}\n"
    "  - restart: bad\n    starts: false\n",
    "clock": "  - clock: {node: follower:1, rate: 1.5, jump: 100ms}\n  - run: 1s\n",
    "wipe": "  - put: 3\n  - wipe: follower:1\n    as: gone\n  - restart: gone\n"
    "  - until: {voters: 3, converged: true}\n",
    "replaced disk": "  - disk: {node: follower:1, fail: write}\n    as: bad\n  - put: 3\n    via: first\n  - run: 1s\n"
    "  - wipe: bad\n  - restart: bad\n  - until: {voters: 3, converged: true}\n",
    "pause": "  - pause: first\n    as: cold\n  - until: {leader: one, not: [cold]}\n  - resume: cold\n"
    "  - until: {converged: true}\n",
    "slow apply": "  - slow: {node: follower:1, apply: 10ms}\n  - put: 20\n  - until: {converged: true}\n",
}


# In each case, the faults break quorum, and another fault starts or ends partway through.
FULL_PARTITION = "  - partition: [[n1], [n2], [n3]]\n  - run: 50ms\n"
LATER = "  - crash: n2\n  - run: 3s\n"
OVERLAPPING = {
    "partition and isolation": "  - partition: [[n1], [n2, n3]]\n  - run: 1s\n  - isolate: n2\n",
    "isolation and join": "  - isolate: n2\n  - join: 1\n  - crash: n1\n",
    "partition and background": "  - run: 1300ms\n"
    + FULL_PARTITION
    + "background: {every: 1s, duplicate: {rate: 90%, for: 900ms}}\n",
    "two clogs": "  - link: {from: all, to: all, clog: 20s}\n  - run: 50ms\n"
    "  - link: {from: all, to: all, clog: 100ms}\n",
    "stall and background": "  - run: 1300ms\n  - put: 5\n  - disk: {node: [n2, n3], stall: forever}\n"
    "background: {every: 1s, slow_disk: {node: n3, fsync: 20ms, for: 900ms}}\n",
    "changed link and join": "  - link: {from: all, to: n3, loss: 100%}\n  - join: 1\n  - crash: n4\n",
    "crash and background": LATER + "  - restart: n3\n  - crash: n3\n"
    "background: {every: 2500ms, keep_quorum: false, crash: {node: n3, for: 1s}}\n",
    "pause and background": LATER + "  - pause: n3\n"
    "background: {every: 2500ms, keep_quorum: false, pause: {node: n3, for: 1s}}\n",
    "pause and slow state": "  - crash: n2\n  - slow: {node: n3, apply: 100ms}\n  - put: 5\n    wait: false\n"
    "  - run: 50ms\n  - pause: n3\n",
}


def overlapping(name: str) -> str:
    """Return the text of a scenario that ends with no write succeeding."""
    steps, background, rest = OVERLAPPING[name].partition("background:")
    return (
        f"name: x\ncluster: {{leader: n1}}\n{background}{rest}steps:\n  - until: {{leader: one}}\n{steps}  - run: 4s\n"
        "  - put: 1\n    acked: 0\n    within: 1s\n"
    )


@pytest.mark.parametrize("name", OVERLAPPING)
def test_ending_a_fault_leaves_others_active(name: str) -> None:
    report = run_simulated(parse(overlapping(name), "x.yaml"), 7, lambda _: None)
    assert report.verdict == PASS, report.reason


@pytest.mark.integration
@pytest.mark.live
@pytest.mark.parametrize("name", list(OVERLAPPING)[:6])
def test_ending_a_live_fault_leaves_others_active(
    name: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "fault.yaml"
    file.write_text(overlapping(name))
    assert main(["run", str(file), "-live"]) == 0, capsys.readouterr().out


def test_short_live_disk_stall_does_not_shorten_a_longer_one() -> None:
    disk_state: dict[str, float] = {}
    node, began = MagicMock(), time.monotonic()
    disk = LiveDisk(node, MagicMock(desired={node.plan.name: MagicMock(disk=disk_state)}), None)
    for seconds in (3600, 0.1):
        disk.stall(seconds)
    assert disk_state["stalled_until"] >= began + 3600


@pytest.mark.parametrize("name", EFFECTIVE_FAULTS)
def test_fault_takes_effect(name: str) -> None:
    report = simulate(EFFECTIVE_FAULTS[name])
    assert report.verdict == PASS, report.reason


@pytest.mark.integration
@pytest.mark.live
@pytest.mark.parametrize(
    "name", [name for name in EFFECTIVE_FAULTS if not only_simulated(parse(HEAD + EFFECTIVE_FAULTS[name], "x.yaml"))]
)
def test_fault_takes_effect_on_live_servers(name: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "fault.yaml"
    file.write_text(HEAD + EFFECTIVE_FAULTS[name])
    assert main(["run", str(file), "-live", "-slack=6"]) == 0, capsys.readouterr().out


@pytest.mark.parametrize(
    ("steps", "reason"),
    [
        ("  - hold: {kind: install}\n    as: h\n  - run: 1s\n", "hold h: no messages matched"),
        (HEARTBEATS + "  - deliver: h\n", "deliver h: no messages were held"),
        ("  - link: {from: n1, to: n2, cut: true}\n  - heal: all\n  - run: 1s\n", "no messages were dropped"),
        ("  - link: {from: n1, to: n1, delay: 5ms}\n  - run: 1s\n", "no messages were affected"),
        ("  - partition: [[n1, n2, n3], [n3]]\n  - run: 1s\n", "every server can still reach all the others"),
        ("  - partition: [all]\n", "every server can still reach all the others"),
        ("  - resume: n1\n", "resume n1: n1 is not paused"),
        ("  - crash: n1\n  - stop: n1\n", "stop n1: n1 is not running"),
        ("  - start: n1\n", "no selected server is down"),
        ("  - restart: all\n", "no selected server is down"),
        ("  - isolate: n1\n  - run: 2s\n  - partition: [[n1], [n2, n3]]\n  - run: 1s\n", "were already cut"),
        ("  - disk: {node: follower:1, stall: forever}\n  - run: 1s\n", "the fault had no effect on"),
        (
            "  - disk: {node: n1, slow: 9}\n  - disk: {node: n1, repair: true}\n  - put: 9\n",
            "the fault had no effect on",
        ),
        ("  - disk: {node: all, fail: sync}\n", "the fault had no effect on"),
        ("  - disk: {node: n1, read_only: true}\n", "the fault had no effect on"),
        ("  - disk: {node: n1, misdirect: 512}\n", "the fault had no effect on"),
        ("  - disk: {node: n1, cut_power: 999999}\n  - put: 1\n", "the fault had no effect on n1"),
        ("  - disk: {node: n1, rot: 100}\n  - run: 1s\n", "the fault had no effect on n1"),
        ("  - clock: {node: n1, jump: 5s}\n", "n1 never read its clock"),
        ("  - clock: {node: n1, rate: 1}\n  - run: 1s\n", "n1's clock already runs at this rate"),
        ("  - pause: n1\n  - resume: n1\n", "resumed before"),
        ("  - pause: n1\n  - run: 1us\n  - resume: n1\n", "resumed before"),
        ("  - pause: n1\n  - pause: n1\n  - run: 1s\n", "pause n1: n1 is already paused"),
        ("  - slow: {node: n1, apply: 5ms}\n  - run: 1s\n", "the server didn't apply any entries"),
    ],
)
def test_ineffective_fault_makes_the_run_vacuous(steps: str, reason: str) -> None:
    report = simulate(steps)
    assert report.verdict == VACUOUS
    assert reason in report.reason


LOSS = "link: {from: all, to: all, loss: 10%}"
SLOW_DISK = "disk: {node: all, slow: 9}"


@pytest.mark.parametrize(
    ("steps", "vacuous_reason"),
    [
        ([LOSS, "run: 2s", LOSS], "it didn't change anything"),
        (["isolate: n1", "link: {from: n1, to: all, loss: 50%}"], "it didn't change anything"),
        (["link: {from: all, to: all, loss: 0%}"], "it didn't change anything"),
        ([SLOW_DISK, "put: 3", SLOW_DISK], "it didn't change anything"),
        (["disk: {node: n1, lie: true}", "put: 3", "disk: {node: n1, lie: true}"], "it didn't change anything"),
        (["slow: {node: n1, apply: 1ms}", "put: 3", "slow: {node: n1, apply: 1ms}"], "it didn't change anything"),
        # Followers send nothing to each other, and the other links already had this loss rate.
        (
            ["link: {from: first, to: all, loss: 9%}", "link: {from: all, to: follower:1, loss: 9%}"],
            "no messages were affected",
        ),
        # The first step is replaced before it takes effect.
        ([LOSS, "link: {from: all, to: all, loss: 5%}"], "10%}: no messages were affected"),
        (["link: {from: n1, to: all, loss: 50%}", "isolate: n1"], "50%}: no messages were affected"),
        ([SLOW_DISK, "disk: {node: all, slow: 5}"], "9}: the fault had no effect on n1"),
        (["disk: {node: n1, stall: 1s}", "disk: {node: n1, stall: 2s}"], "1s}: the fault had no effect on n1"),
        (
            [f"disk: {{node: follower:1, stall: {t}}}\n  - put: 1" for t in ("forever", "1s")],
            "it didn't change anything",
        ),
        (["clock: {node: n1, rate: 1.1}", "clock: {node: n1, rate: 1.2}"], "1.1}: n1 never read its clock"),
        # Each of these steps has an effect.
        ([LOSS, "run: 2s", "link: {from: all, to: all, loss: 5%}", "run: 2s", LOSS], ""),
        ([LOSS, "link: {from: all, to: all, loss: 10%, delay: 3ms}"], ""),
        ([LOSS, "run: 2s", "heal: all", LOSS], ""),
        ([f"link: {{from: all, to: all, delay: 3ms, loss: {loss}}}\n  - run: 2s" for loss in ("10%", "0%")], ""),
        ([f"link: {{from: all, to: all, delay: 3ms, reorder: {on}}}\n  - run: 1s" for on in ("false", "true")], ""),
        (["link: {from: follower:1, to: all, cut: true}", LOSS], ""),
        ([SLOW_DISK, "put: 3", "disk: {node: all, repair: true}", SLOW_DISK], ""),
        (["disk: {node: n1, stall: 50ms}", "put: 3", "run: 1s", "disk: {node: n1, stall: 50ms}", "put: 3"], ""),
    ],
)
def test_fault_is_credited_only_for_its_own_changes(steps: list[str], vacuous_reason: str) -> None:
    report = simulate("".join(f"  - {step}\n" for step in [*steps, "run: 2s", "put: 3", "run: 1s"]))
    assert (report.verdict, vacuous_reason in report.reason) == (VACUOUS if vacuous_reason else PASS, True), (
        report.reason
    )


def test_clock_jump_preserves_the_rate() -> None:
    observed: list[Event] = []
    steps = "  - clock: {node: n1, rate: 1.5}\n  - clock: {node: n1, jump: 1s}\n  - run: 1s\n  - clear_faults: true\n"
    clock = "clock: {n1: {drift: 1%}}\n"
    report = run_simulated(parse(HEAD + steps + clock, "x.yaml"), 7, lambda _: None, [observed.append])
    assert report.verdict == PASS, report.reason
    rates = [float(event.subject[2]) for event in observed if event.kind == FAULT and event.subject[0] == "clock"]
    assert rates == pytest.approx([1.01, 1.515, 1.515, 1.0])


def test_wiping_an_empty_disk_has_no_effect() -> None:
    report = run_simulated(parse("name: x\nsteps:\n  - wipe: n1\n", "x"), 1, lambda _: None)
    assert report.verdict == VACUOUS
    assert "wipe n1" in report.reason


@pytest.mark.parametrize(
    ("steps", "reason"),
    [
        (HEARTBEATS + "  - until: {held: h}\n  - drop: h\n  - drop: h\n", "drop h: this hold has already ended"),
        ("  - disk: {node: n1, rot: 99999999}\n", "no durable byte at offset 99999999 in n1/raft/wal/0000000001.wal"),
        ("  - clock: {node: follower:3, jump: 1s}\n", "doesn't match any server"),
    ],
)
def test_impossible_fault_makes_the_run_invalid(steps: str, reason: str) -> None:
    report = simulate(steps)
    assert report.verdict == INVALID
    assert reason in report.reason


def test_restart_outcome_must_match_the_starts_option() -> None:
    healthy = simulate("  - crash: follower:1\n    as: well\n  - restart: well\n    starts: false\n")
    assert healthy.verdict == VIOLATED
    assert "started, but was expected to fail" in healthy.reason
    corrupt = simulate(EFFECTIVE_FAULTS["rot"].replace("starts: false", "within: 1s"))
    assert (corrupt.verdict, corrupt.line) == (VIOLATED, 9)
    assert corrupt.reason.startswith("restart bad: n")
    assert " failed to start: " in corrupt.reason
    assert "corrupt at offset 40" in corrupt.reason


def test_reads_are_sent_at_fixed_times_and_counted() -> None:
    lines: list[Line] = []
    report = simulate("  - put: 1\n  - get: {count: 100, every: 10ms}\n    via: first\n", lines)
    assert report.verdict == PASS, report.reason
    asked, observed = lines[-2].time_s, lines[-1]
    assert observed.text == "get 100 via first  100 succeeded"
    assert 0.99 < observed.time_s - asked < 1.1
    alone = "  - put: 1\n  - isolate: first\n  - get: {count: 5, every: 1ms}\n    via: first\n    acked: 0\n"
    assert simulate(alone).verdict == PASS
    wrong = simulate(alone.replace("acked: 0", "within: 1s"))
    assert (wrong.verdict, wrong.line) == (VIOLATED, 7)
    assert wrong.reason.startswith("get 5: 0 succeeded")


@pytest.mark.parametrize(
    "steps",
    [
        pytest.param("  - isolate: all\n  - run: 2s\n  - heal: all\n", id="isolate every server"),
        pytest.param("  - clock: {node: n1, jump: 5s}\n  - run: 1s\n  - crash: n1\n", id="effect before a crash"),
        pytest.param(
            EFFECTIVE_FAULTS["rot"] + "  - wipe: bad\n  - restart: bad\n  - until: {converged: true}\n",
            id="replace a corrupt disk",
        ),
        pytest.param(
            "  - link: {from: first, to: all, loss: 100%}\n  - until: {leader: one, not: [first]}\n  - heal: all\n"
            "  - until: {converged: true}\n  - put: 5\n",
            id="heal resets links",
        ),
    ],
)
def test_fault_sequence_passes(steps: str) -> None:
    report = simulate(steps)
    assert report.verdict == PASS, report.reason


def test_faults_are_deterministic_per_seed() -> None:
    steps = "".join(EFFECTIVE_FAULTS[name] for name in ("hold", "loss", "clog", "bandwidth", "clock", "slow apply"))
    first, second = simulate(steps), simulate(steps)
    assert first.verdict == PASS, first.reason
    assert first.digest == second.digest


@pytest.mark.parametrize("fault", ["cut_power: 100", "lie: true", "misdirect: 512"])
def test_simulator_only_disk_faults_are_rejected_live(
    fault: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "x.yaml"
    file.write_text(f"{HEAD}  - disk: {{node: first, {fault}}}\n")
    assert main(["run", str(file), "-live"]) == 2
    named = f"disk: {fault.partition(':')[0]}"
    assert f"{named} (virtual time only)" in capsys.readouterr().err


def test_live_hold_with_a_limit_requires_one_receiver() -> None:
    def needs(to: str) -> list[str]:
        return only_simulated(parse(f"{HEAD}  - hold: {{limit: 3{to}}}\n    as: h\n", "x"))

    assert needs(", to: n1") == []
    assert needs("") == needs(", to: all") == ["hold: 'limit' without a single server in 'to'"]
