"""A sweep's statistics agree with the runs that they summarize."""

import json
import re
import shlex

import pytest

from raftsim.base.phrases import plain_duration
from raftsim.cli.main import main

pytestmark = pytest.mark.integration

FAILOVER = "steps: [put: 2, crash: leader, until: {leader: one}, put: 1]"


@pytest.fixture
def sweep(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)

    def run(text, *flags):
        (tmp_path / "my file.yaml").write_text(f"name: x\n{text}\n")
        main(["sweep", "my file.yaml", "-j=1", *flags])
        out = capsys.readouterr().out
        return json.loads(out)["figures"] if "-json" in flags else out

    return run


@pytest.fixture
def replayed(capsys):
    def run(command):
        main([*shlex.split(command)[1:], "-json"])
        return json.loads(capsys.readouterr().out)["figures"]

    return run


@pytest.mark.parametrize(
    ("text", "tier"),
    [
        (FAILOVER, "protocol"),
        (FAILOVER, "agent"),
        ("vary: {t: {uniform: [1s, 2s]}}\nsteps: [put: 2, pause: all, run: $t, resume: all, put: 1]", "protocol"),
    ],
)
def test_printed_command_replays_the_worst_case(sweep, replayed, text, tier):
    out = sweep(text, "-seeds=0..4", f"-tier={tier}", "-report=sweep.html")
    with open("sweep.json") as file:
        figures = {name: figure for name, figure in json.load(file)["figures"].items() if figure}
    printed = re.findall(r"worst (\d.*)\n(?: .*\n)*? +Replay the worst: (.*)", out)
    assert printed == [(plain_duration(each["worst_s"]), each["replay"]) for each in figures.values()]
    for name, figure in figures.items():
        values = [replayed(f"raftsim run 'my file.yaml' -seed={seed} -tier={tier}")[f"{name}_s"] for seed in range(5)]
        assert replayed(figure["replay"])[f"{name}_s"] == figure["worst_s"] == max(values)
        assert figure["median_s"] == pytest.approx(sorted(values)[2], rel=0.005)
        assert figure["p99_s"] is None


def test_result_is_the_same_with_any_number_of_workers(sweep):
    figures = sweep(FAILOVER, "-json")
    assert figures == sweep(FAILOVER, "-json", "-j=3") == sweep(FAILOVER, "-json", "-resume")
    figure = figures["no_leader"]
    assert 0 < figure["median_s"] <= figure["p99_s"] <= figure["worst_s"]


def test_outage_that_never_ends_is_a_lower_bound_even_in_a_failed_seed(sweep):
    text = "steps: [put: 1, crash: majority, {until: {leader: none}, within: 3s}, {until: {leader: one}, within: 1s}]"
    figure = sweep(text, "-seeds=0..2", "-json")["no_leader"]
    assert (figure["ongoing"], figure["not_passed"], figure["lower_bounds"]) == (3, 3, ["median_s", "worst_s"])
    assert "worst at least" in sweep(text, "-seeds=0..2")


def test_seeds_without_a_figure_are_not_counted_as_zero(sweep):
    figures = sweep("steps: [run: 600ms]", "-seeds=0..19", "-json")
    assert figures["write_stall"] is None
    assert 0 < figures["no_leader"]["unmeasured"] == 20 - figures["no_leader"]["measured"] < 20
    assert figures["no_leader"]["unfinished"] == figures["no_leader"]["unmeasured"]  # They never had a leader.


def test_commit_latency_is_a_round_trip_and_ignores_outages(sweep):
    steps = "steps: [{put: 2, via: leader}, pause: all, {put: 5, wait: false}, run: 200ms, resume: all, run: 1s]"
    cluster = "cluster: {leader: n1}\nnetwork: {delay: 10ms}\n"
    figure = sweep(cluster + steps, "-seeds=0..1", "-json")["commit_latency"]
    assert 0.02 < figure["worst_s"] < 0.045


def test_replay_prints_a_short_write_stall(sweep, capsys):
    out = sweep(FAILOVER, "-seeds=0..2")
    worst, command = re.search(r"write stall .*worst (\d.*)\n(?: .*\n)*? +Replay the worst: raftsim (.*)", out).groups()
    main(shlex.split(command))
    assert re.search(f"write.* {re.escape(worst)}", capsys.readouterr().out)
