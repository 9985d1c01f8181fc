"""`raftsim sweep` compares the values in `-set` and `vary`."""

import json
import re
import shlex
import xml.etree.ElementTree as ET
from pathlib import Path
from urllib.parse import unquote

import pytest

from raftsim.base.phrases import plain_duration
from raftsim.cli.main import main
from raftsim.scenario.language.overrides import alternatives
from tests.dask_cluster import call_with_dask

pytestmark = pytest.mark.integration

FAILOVER = "steps: [put: 2, pause: leader, until: {leader: one}, {put: 1, via: leader}]"
SIZES = "-set=cluster.nodes=3,5"
TIMEOUTS = "-set=cluster.election=[150ms, 300ms],[1s, 2s]"
EXECUTORS = "-executor=tests.bughunt.sweep.faulty_executors"
SVG = "{http://www.w3.org/2000/svg}"


@pytest.fixture
def sweep(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)

    def run(text, *flags, code=0):
        Path("x.yaml").write_text(f"name: x\n{text}\n")
        assert main(["sweep", "x.yaml", "-j=1", *flags]) == code
        out, err = capsys.readouterr()
        return json.loads(out) if "-json" in flags else out + err

    return run


@pytest.fixture
def replayed(capsys):
    def run(command):
        main([*shlex.split(command)[1:], "-json"])
        return json.loads(capsys.readouterr().out)

    return run


def charts(page):
    links = re.findall(r'href="data:image/svg\+xml,([^"]+)" download', Path(page).read_text())
    return [ET.fromstring(unquote(link)) for link in links]


def text_of(chart):
    return " ".join(element.text or "" for element in chart.iter(f"{SVG}text"))


@pytest.mark.parametrize(
    ("values", "expected"),
    [
        ("3, 5", ["3", "5"]),
        ("[1s,2s]", ["[1s,2s]"]),
        ("[1s,2s],{exp: 1ms}", ["[1s,2s]", "{exp: 1ms}"]),
        ("'a,b',c", ["'a,b'", "c"]),
        ("[1s,", ["[1s,"]),
        ("", [""]),
    ],
)
def test_values_are_split_at_the_outer_commas(values, expected):
    assert alternatives(f"a.b={values}") == [f"a.b={value}" for value in expected]


def test_each_row_has_a_command_that_replays_its_worst_seed(sweep, replayed):
    out = sweep(FAILOVER, SIZES, TIMEOUTS, "-set=cluster.prevote=false", "-seeds=0..7", "-report=x.html")
    comparison = json.loads(Path("x.json").read_text())["comparison"]
    assert comparison["keys"] == ["cluster.nodes", "cluster.election"]
    assert [row["values"] for row in comparison["rows"]] == [
        [nodes, election] for nodes in "35" for election in ("[150ms, 300ms]", "[1s, 2s]")
    ]
    commands = re.findall(r"^#\d, worst time without a leader: (.*)", out, re.MULTILINE)
    lines = re.findall(r"^\d  .*", out, re.MULTILINE)
    for row, command, line in zip(comparison["rows"], commands, lines, strict=True):
        median, p99, worst = re.split(r"  +", line)[3:6]
        assert (p99, worst) == ("-", plain_duration(replayed(command)["figures"]["no_leader_s"]))
        assert median == plain_duration(row["figures"]["no_leader"]["median_s"])
        for name, figure in row["figures"].items():
            assert replayed(figure["replay"])["figures"][f"{name}_s"] == figure["worst_s"]


def test_narrow_terminal_gets_two_tables(sweep, monkeypatch):
    for module in ("breakdown_table", "fitted_table"):
        monkeypatch.setattr(f"raftsim.cli.printing.{module}.terminal_width", lambda: 80)
    rows = re.findall(r"^4 +5 +\[1s, 2s\] .*", sweep(FAILOVER, SIZES, TIMEOUTS, "-seeds=0..0"), re.MULTILINE)
    assert [len(row) <= 80 for row in rows] == [True, True]


def test_row_equals_the_sweep_of_its_values(sweep):
    rows = sweep(FAILOVER, SIZES, "-seeds=3..6", "-json", "-j=2")["comparison"]["rows"]
    alone = sweep(FAILOVER, "-set=cluster.nodes=5", "-seeds=3..6", "-json")
    assert rows[0]["figures"] != rows[1]["figures"] == alone["figures"]


def test_only_real_differences_are_significant(sweep):
    out = sweep(FAILOVER, TIMEOUTS, "-set=about=one,other", "-seeds=0..11", "-report=x.html")
    conclusion = "Time without a leader: 12 seeds can't tell apart #1 and #2; #3 and #4."
    assert conclusion in out
    differences = json.loads(Path("x.json").read_text())["comparison"]["differences"]
    assert [each["better"] for each in differences if each["figure"] == "no_leader"] == [None, 0, 0, 1, 1, None]
    chart, *_ = charts("x.html")
    assert len(chart.findall(f"{SVG}polyline")) == len(chart.findall(f"{SVG}polygon")) == 4
    assert conclusion in text_of(chart)
    assert "#4 cluster.election=[1s, 2s], about=other: median" in text_of(chart)


def test_99th_percentile_of_100_seeds_is_marked_as_rough(sweep):
    out = sweep("steps: [until: {leader: one}]", "-set=cluster.nodes=1,2")
    assert "  ~0.0 ms  " in out
    assert "~ There are too few seeds to put an upper limit on the 99th percentile" in out


def test_design_that_never_recovers_is_the_worst(sweep, replayed):
    text = "steps: [until: {leader: one}, put: 2, pause: follower, pause: leader, {until: {leader: one}, within: 3s}]"
    out = sweep(text, SIZES, "-seeds=0..7", "-report=x.html", "-junit=x.xml", code=1)
    assert re.search(r"^1 +3 +>=3.00 s +- +>=3.00 s .* 8/8$", out, re.MULTILINE)
    differences = json.loads(Path("x.json").read_text())["comparison"]["differences"]
    assert [each["better"] for each in differences if each["figure"] in ("no_leader", "failures")] == [1, 1]
    assert [each["better"] for each in differences if each["figure"] == "commit_latency"] == [None]
    chart, *_ = charts("x.html")
    assert "8 runs unfinished, 8 failed" in text_of(chart)
    never_recovers, recovers = (float(marker.get("cx")) for marker in chart.iter(f"{SVG}circle"))
    assert never_recovers > recovers
    assert replayed(re.search("Replay: (.*)", out)[1])["verdict"] == "violated"
    assert main([*shlex.split(re.search("Shrink: raftsim (.*)", out)[1]), "-budget=2"]) == 0
    failed = [case.get("name") for case in ET.parse("x.xml").getroot()[0] if len(case)]
    assert failed == [f"cluster.nodes=3, seed {seed}" for seed in range(8)]


def test_run_that_fails_before_the_fault_does_not_look_fast(sweep):
    text = "steps: [put: 2, check: {voters: 5}, pause: leader, until: {leader: one}]"
    comparison = sweep(text, SIZES, "-seeds=0..7", "-json", code=1)["comparison"]
    assert comparison["rows"][0]["figures"]["no_leader"]["lower_bounds"] == ["median_s", "worst_s"]
    assert comparison["differences"][0]["better"] == 1


def test_run_that_fails_after_its_last_step_keeps_its_figures(sweep):
    row, _ = sweep(f"{FAILOVER}\nexpect: {{voters: 5}}", SIZES, "-seeds=0..1", "-json", code=1)["comparison"]["rows"]
    assert (row["not_passed"], row["figures"]["no_leader"]["unfinished"]) == (2, 0)


def test_each_design_gets_a_report_on_its_failure(sweep):
    flags = ("-set=cluster.nodes=3,4,5", "-seeds=2..3", "-report=x.html")
    text = "steps: [until: {leader: one}]\nexpect: {voters: 4}"
    sweep(text, *flags, code=1)
    page = Path("x.html").read_text()
    assert re.findall(r'<a href="(x-.+?)"', page) == ["x-design-1-seed-2.html", "x-design-3-seed-2.html"]
    assert "2 seeds in #3, cluster.nodes=5 (lowest: 2)" in page
    (run,) = json.loads(Path("x-design-3-seed-2.json").read_text())["runs"]
    assert run["facts"]["replay"] == "raftsim run x.yaml -seed=2 -set=cluster.nodes=5"
    Path("x-design-2-seed-3.html").write_text("mine")
    assert "x-design-2-seed-3.html" in sweep(text, *flags, code=2)


def test_exceptions_are_counted(sweep):
    out = sweep(FAILOVER, SIZES, "-seeds=0..1", f"{EXECUTORS}:clumsy", "-report=x.html", code=1)
    assert out.count("2/2") == 2


def test_interrupted_comparison_resumes(sweep):
    flags = (SIZES, "-seeds=0..4", "-json")
    stopped = sweep(FAILOVER, *flags, f"{EXECUTORS}:interrupted", code=130)
    assert [row["seeds"] for row in stopped["comparison"]["rows"]] == [2, 2]
    for changed in ("3,7", "5,3", "3,5,7"):
        error = sweep(FAILOVER, f"-set=cluster.nodes={changed}", "-seeds=0..4", "-resume", code=2)
        assert "mismatched fields: set" in error
    assert sweep(FAILOVER, *flags, "-resume")["comparison"] == sweep(FAILOVER, *flags)["comparison"]


def test_values_from_vary_are_compared(sweep, replayed):
    text = "vary: {t: {choose: [2s, 300ms]}}\nsteps: [put: 2, crash: all, run: $t, restart: all, put: 1]"
    out = sweep(text, "-seeds=0..19", "-report=x.html")
    (breakdown,) = json.loads(Path("x.json").read_text())["vary"]
    slow, fast = breakdown["rows"]
    assert (slow["values"], fast["values"], slow["seeds"] + fast["seeds"]) == (["2s"], ["300ms"], 20)
    worst = fast["figures"]["no_leader"]
    assert (
        replayed(worst["replay"])["figures"]["no_leader_s"]
        == worst["worst_s"]
        < slow["figures"]["no_leader"]["median_s"]
    )
    assert "By t:" in out
    assert "Time without a leader: every difference is significant." in out
    assert "#2 t=300ms" in text_of(charts("x.html")[0])
    assert sweep(text, "-seeds=0..19", "-resume", "-json")["vary"] == [breakdown]
    assert "By t, with cluster.nodes=5:" in sweep(text, SIZES, "-seeds=0..5")


@pytest.mark.parametrize(
    ("choice", "groups"),
    [
        ("uniform: [0, 8ms]", ["0ms to 2ms", "2ms to 4ms", "4ms to 6ms", "6ms to 8ms"]),
        ("uniform: [1, 3]", ["1", "2", "3"]),
        ("subset: [a, b]", ["[a]", "[b]", "[a, b]"]),
        ("subset: [a, b, c, d, e], at_least: 4", ["4 of 5", "5 of 5"]),
    ],
)
def test_ranges_and_subsets_are_grouped(sweep, choice, groups):
    (breakdown,) = sweep(f"vary: {{t: {{{choice}}}}}\nsteps: [run: 1ms]", "-seeds=0..29", "-json")["vary"]
    assert [row["values"][0] for row in breakdown["rows"]] == groups


def test_figures_of_a_crashed_zone_say_what_they_mean(sweep):
    text = "cluster: {nodes: [{id: n1, zone: a}, {id: n2}, {id: n3}]}\nsteps: [put: 1, crash: {zone: a}, run: 2s]"
    assert "exiting processes" in sweep(text, "-seeds=0..0")
    assert "exiting processes" in sweep(text, TIMEOUTS, "-seeds=0..0", "-report=x.html")
    assert "exiting processes" in text_of(charts("x.html")[0])


def compare_on(executor):
    return main(["sweep", "x.yaml", SIZES, "-seeds=0..2", f"-executor={executor}", "-report=x.html"])


def test_dask_gives_the_same_comparison(sweep):
    expected = sweep(FAILOVER, SIZES, "-seeds=0..2", "-json")["comparison"]
    assert call_with_dask(compare_on) == 0
    assert json.loads(Path("x.json").read_text())["comparison"] == expected


def test_replay_keeps_the_state_machine(sweep):
    flag = "-machine=tests.machine.tickets:Tickets"
    assert flag in sweep(FAILOVER, flag, "-seeds=0..0", "-json")["figures"]["no_leader"]["replay"]


def test_values_stay_text_in_the_report(sweep):
    sweep(FAILOVER, "-set=about='<script>a</script>',b", "-seeds=0..0", "-report=x.html")
    assert "<script" not in Path("x.html").read_text()
    assert "about='<script>a</script>'" in text_of(charts("x.html")[0])


@pytest.mark.parametrize(
    ("flags", "error"),
    [
        (["-set=cluster.nodes=3,50"], "With -set=cluster.nodes=50:"),
        (["-set=cluster.nodes=3,5", "-set=cluster.nodes=3"], "has the same value twice"),
        ([f"-set={key}=1,2" for key in "abcdef"], "limited to 32 combinations of values, got 64"),
        ([SIZES, "-seeds=0..50000"], "limited to 100,000 runs"),
        ([SIZES, "-set=cluster={prevote: false}"], "two combinations give the same scenario"),
        (["-set=cluster.nodes"], "expected key=value"),
    ],
)
def test_bad_input(sweep, flags, error):
    assert error in sweep(FAILOVER, *flags, code=2)


def test_swarm_has_no_values_to_set(capsys):
    assert main(["sweep", "swarm", "-set=cluster.nodes=5"]) == 2
    assert "-set only applies to a scenario" in capsys.readouterr().err
