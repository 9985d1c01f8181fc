"""Run every benchmark at a tiny scale, and check that it reports results and cleans up after itself."""

import json
import shutil
import tempfile
from collections.abc import Sequence
from dataclasses import replace
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import pytest

from benchmarks import all as everything
from benchmarks import (
    commands,
    etcd_raft_loop,
    failover,
    failover_delay,
    install,
    leader_removal,
    options,
    page,
    pagesite,
    pagetraces,
    recovery,
    report,
    simulation,
    swarm,
    throughput,
    user_raft,
)
from benchmarks.raftsim_system import DEFAULTS, Raftsim
from benchmarks.systems import BenchmarkError
from raftsim.agent.config import load
from raftsim.bughunt.sweep.process_pool import Inline
from raftsim.local_cluster.cluster import LocalCluster

pytestmark = [pytest.mark.integration, pytest.mark.live, pytest.mark.linux]

NEEDS_ETCD = [pytest.mark.products, pytest.mark.skipif(shutil.which("etcd") is None, reason="etcd is not installed")]
NEEDS_NOMAD = [pytest.mark.products, pytest.mark.skipif(shutil.which("nomad") is None, reason="nomad is not installed")]
NEEDS_CHROMIUM = pytest.mark.skipif(shutil.which("chromium") is None, reason="chromium is not installed")
NEEDS_PYSYNCOBJ = pytest.mark.skipif(find_spec("pysyncobj") is None, reason="pysyncobj is not installed")


@pytest.fixture(autouse=True)
def temporary(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the directory where the benchmarks store their data."""
    directory = tmp_path / "temporary"
    directory.mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(directory))
    return directory


def rows_of(path: Path, benchmark: str) -> list[dict[str, Any]]:
    document = json.loads(path.read_text())
    assert document["benchmark"] == benchmark
    assert "raftsim" in document["machine"]
    rows: list[dict[str, Any]] = document["rows"]
    return rows


def processes_with(directory: Path) -> list[str]:
    """Return the command lines of all processes that mention `directory`."""
    lines = []
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        try:
            lines.append(path.read_text())
        except OSError:
            continue
    return [line for line in lines if str(directory) in line]


@pytest.mark.parametrize(
    "system",
    [
        "raftsim HTTP",
        "raftsim client",
        pytest.param("etcd JSON", marks=NEEDS_ETCD),
        pytest.param("etcd gRPC", marks=NEEDS_ETCD),
        pytest.param("PySyncObj msync", marks=NEEDS_PYSYNCOBJ),
        pytest.param("PySyncObj unsynced", marks=NEEDS_PYSYNCOBJ),
    ],
)
def test_throughput(system: str, tmp_path: Path, temporary: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "found.json"
    throughput.main([f"-systems={system}", "-clients=1,3", "-seconds=0.4", "-rounds=1", f"-json={file}"])
    rows = rows_of(file, "throughput")
    assert [(row["system"], row["clients"], row["errors"]) for row in rows] == [(system, 1, 0), (system, 3, 0)]
    assert all(row["per_s"] > 0 for row in rows)
    assert f"| {system}" in capsys.readouterr().out
    assert processes_with(temporary) == []
    assert list(temporary.iterdir()) == []


@pytest.mark.unforked
@pytest.mark.parametrize(("name", "has_uvloop"), [("raftsim HTTP", False), ("raftsim HTTP with speed extra", True)])
def test_throughput_uses_the_speed_extra_only_where_it_says_so(name: str, has_uvloop: bool) -> None:
    system = next(system for system in throughput.SYSTEMS if system.name == name)
    with options.running(system, 1) as cluster:
        assert ("/uvloop/" in Path(f"/proc/{cluster.pid(cluster.leader())}/maps").read_text()) == has_uvloop


@pytest.mark.unforked
def test_throughput_runs_the_older_checkout(tmp_path: Path) -> None:
    package = tmp_path / "older" / "raftsim"
    package.mkdir(parents=True)
    (package / "__init__.py").write_text("raise SystemExit('Error: this is the older checkout')")
    given = ["-systems=raftsim HTTP", "-servers=2", "-clients=1", "-seconds=0.2", "-rounds=1"]
    with pytest.raises(BenchmarkError, match="this is the older checkout"):
        throughput.main([*given, f"-before={package.parent}"])


def test_more_clients_than_the_per_address_limit(tmp_path: Path) -> None:
    file = tmp_path / "found.json"
    throughput.main(["-systems=raftsim HTTP", "-clients=120", "-seconds=0.5", "-rounds=1", f"-json={file}"])
    (row,) = rows_of(file, "throughput")
    assert row["errors"] == 0


@pytest.mark.parametrize("system", ["raftsim defaults", pytest.param("etcd 10/100", marks=NEEDS_ETCD)])
def test_failover(system: str, tmp_path: Path, temporary: Path) -> None:
    file = tmp_path / "found.json"
    failover.main([f"-systems={system}", "-trials=2", f"-json={file}"])
    rows = rows_of(file, "failover")
    assert [row["trial"] for row in rows] == [1, 2]  # the second trial only has a quorum after the restart
    assert all(row["outage_s"] > 0 for row in rows)
    assert processes_with(temporary) == []


@pytest.mark.parametrize(
    ("system", "settle_s"),
    [("raftsim", 0.1), pytest.param("Nomad", 1, marks=NEEDS_NOMAD), pytest.param("etcd", 6, marks=NEEDS_ETCD)],
)
def test_leader_removal(system, settle_s, tmp_path, temporary):
    file = tmp_path / "found.json"
    leader_removal.main([f"-systems={system}", "-trials=1", f"-settle={settle_s}", f"-json={file}"])
    rows = rows_of(file, "leader_removal")
    assert [row["procedure"] for row in rows] == [leader_removal.DIRECT, leader_removal.AFTER_TRANSFER]
    assert all(row["pause_s"] > 0 for row in rows)
    assert processes_with(temporary) == []


def test_failover_by_network_delay(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "found.json"
    failover_delay.main(["-servers=3", "-delays=1,75", "-seeds=2", f"-json={file}"])
    rows = rows_of(file, "failover_delay")
    assert [(row["delay_ms"], len(row["fast_s"]), len(row["plain_s"])) for row in rows] == [(1, 2, 2), (75, 2, 2)]
    assert "| 3       | 75 " in capsys.readouterr().out


def test_settings_reach_the_agents(tmp_path: Path) -> None:
    system = next(system for system in failover.SYSTEMS if "without" in system.name)
    assert isinstance(system, Raftsim)
    assert system.missing() is None
    cluster = system.start(tmp_path)
    try:
        config = load([cluster.local.nodes["n1"].directory / "agent.json"], {}, dev=False)
    finally:
        cluster.stop()
    assert not config.settings.fast_failover
    assert config.settings.election_timeout_min_s == 1.0


def test_unknown_setting_is_reported() -> None:
    assert "raftsim.nonsense: unknown key" in str(Raftsim(extra=(("nonsense", 1),)).missing())


def test_throughput_by_cluster_size(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "found.json"
    given = ["-systems=raftsim client", "-servers=1,2", "-clients=2", "-seconds=0.2", "-rounds=1"]
    throughput.main([*given, f"-json={file}"])
    assert [row["servers"] for row in rows_of(file, "throughput")] == [1, 2]
    head = next(line for line in capsys.readouterr().out.splitlines() if "writes/s" in line)
    assert [cell.strip() for cell in head.strip("|").split("|")] == [
        "writes/s, 2 clients",
        "1 server",
        "2 servers",
        "2 vs. 1",
    ]


def test_simulation(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))  # hide the compiled build
    file = tmp_path / "found.json"
    seeds = ["-seeds=3", "-storm=2", "-workers=1,2"]
    simulation.main(["-seconds=1", "-rounds=1", "-servers=3,5", "-no-go", *seeds, f"-json={file}"])
    rows = rows_of(file, "simulation")
    assert [row["servers"] for row in rows if "servers" in row] == [5, 5, 3, 5]
    assert all(row["events"] > 100 for row in rows if "servers" in row)
    assert [150 < row["writes"] < 250 for row in rows if "writes" in row] == [True, True]
    assert {row["judge"] for row in rows if "judge" in row} > {"election safety", "all invariants"}
    sweeps = [row for row in rows if "workers" in row]
    assert [(row["workers"], len(row["cpu_s"])) for row in sweeps] == [(1, 3), (2, 3)]
    assert all(min(row["cpu_s"]) <= row["median_cpu_s"] <= max(row["cpu_s"]) for row in sweeps)
    shown = capsys.readouterr().out
    assert all(f"| {head}" in shown for head in ("standard load", "idle servers", "invariant", "swarm in pure Python"))


@pytest.mark.timeout(900)  # may include compiling Go's standard library
@pytest.mark.go
@pytest.mark.skipif(shutil.which("go") is None, reason="Go is not installed")
def test_etcd_raft_commits_the_same_load(tmp_path: Path) -> None:
    row = simulation.measure_etcd_raft(etcd_raft_loop.build(tmp_path), simulation.Run(5, checkers=False, for_s=10.0))
    assert row["writes"] == pytest.approx(2000, rel=0.15)
    assert row["deliveries"] > 8 * row["writes"]


def test_failing_seed_aborts_the_benchmark(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object, **__: object) -> None:
        raise RuntimeError("the world broke")

    monkeypatch.setattr("raftsim.bughunt.swarm.swarm_run.execute", fail)
    monkeypatch.setattr(swarm, "processes", lambda _: Inline())  # worker processes might not see the patch
    with pytest.raises(BenchmarkError, match=r"seed 0 .*the world broke"):
        swarm.sweep(1, seeds=1, storm_s=1.0)


def test_user_raft(tmp_path: Path) -> None:
    file = tmp_path / "found.json"
    user_raft.main(["-seeds=1", f"-json={file}"])
    rows = rows_of(file, "user_raft")
    assert rows[0]["raft"] == "Python"
    assert all(row["seeds_per_min"] > 0 for row in rows)


def test_start_with_a_long_log(tmp_path: Path, temporary: Path) -> None:
    file = tmp_path / "found.json"
    recovery.main(["-parts=log", "-entries=1500", f"-json={file}"])
    (row,) = rows_of(file, "recovery")
    assert row["entries"] == 1500
    assert row["log_mb"] > 1500 * 256 / 2**20
    assert 0 < row["serves_s"] <= row["writes_s"]
    assert 0 < row["rss_mb"] <= row["peak_mb"]
    assert processes_with(temporary) == []


@pytest.mark.browser
@NEEDS_CHROMIUM
def test_web_ui(tmp_path: Path, temporary: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pagetraces, "SIMULATED_EVENTS", 1000)
    monkeypatch.setattr(page, "CROWDED", 900)
    monkeypatch.setattr(page, "FRAMES_DRAWN", 8)
    file = tmp_path / "found.json"
    page.main(["-parts=open,frames", "-events=1500", "-rounds=1", f"-json={file}"])
    opened, played = rows_of(file, "page")
    assert opened["events"] == 1500
    assert 0 < opened["shown_s"] <= opened["read_s"]
    assert played["frames_per_s"] > 0
    assert processes_with(temporary) == []


@pytest.mark.browser
@NEEDS_CHROMIUM
def test_static_site(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pagesite, "FRAMES_DRAWN", 8)
    monkeypatch.setattr(page, "PYODIDE", tmp_path / "absent")
    file = tmp_path / "page.json"
    page.main(["-parts=site", "-rounds=1", f"-json={file}"])
    (tour,) = rows_of(file, "page")
    assert (tour["site"], tour["megabytes"] < 1) == ("tour", True)
    assert min(tour["cold_s"], tour["warm_s"], tour["site_frames_per_s"]) > 0


def test_snapshot_install(tmp_path: Path, temporary: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(install, "BEFORE_S", 0.1)
    file = tmp_path / "found.json"
    recovery.main(["-parts=snapshot", "-megabytes=3", f"-json={file}"])
    (row,) = rows_of(file, "recovery")
    assert 3 < row["snapshot_mb"] < 3.5
    assert 0 < row["serves_s"] <= row["received_s"] <= row["caught_up_s"]
    assert row["mb_per_s"] > 0
    assert row["gap_ms"] > 0
    assert 0 < row["follower_mb"] <= row["follower_peak_mb"]
    assert processes_with(temporary) == []


def test_all_writes_one_document(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def fails(_: Sequence[str]) -> None:
        raise BenchmarkError("no leader")

    tiny = ("-systems=raftsim client", "-clients=1", "-seconds=0.2", "-rounds=1")
    parts = (
        everything.Part("tiny", "A title", throughput.main, tiny),
        everything.Part("broken", "Another", fails, ()),
        everything.Part("log", "The last", recovery.main, ("-parts=log", "-entries=1000")),
    )
    monkeypatch.setattr(everything, "PARTS", parts)
    with pytest.raises(BenchmarkError, match=r": Another$"):
        everything.main([f"-out={tmp_path / 'out'}"])
    assert "error: Another: no leader" in capsys.readouterr().err
    lines = (tmp_path / "out" / "results.md").read_text().splitlines()
    assert [line for line in lines if line.startswith("#")] == ["## Results", "### A title", "### The last"]
    assert "`python -m benchmarks.throughput '-systems=raftsim client' -clients=1 -seconds=0.2 -rounds=1`" in lines
    assert any(line.startswith("| raftsim client ") for line in lines)
    assert any(line.startswith("| 1,000 ") for line in lines)
    assert rows_of(tmp_path / "out" / "tiny.json", "throughput")


def test_new_tables_replace_sections_of_a_document(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    page = tmp_path / "page.md"
    page.write_text("### Test machine\n\nold\n\n### First\n\nold\n\n### Second\n\nold\n\nolder\n\n## More\n\nkept\n")

    def measure(args: Sequence[str]) -> None:
        report.publish(options.parser("x", "", ()).parse_args(args), "x", (), [], [[["figure"], ["1"]]])

    parts = [everything.Part(name.lower(), name, measure, ()) for name in ("First", "Second", "Third")]
    monkeypatch.setattr(everything, "PARTS", parts)
    monkeypatch.setattr(everything, "machine", lambda: "another machine")
    given = [f"-out={tmp_path}", f"-page={page}"]
    table = "`python -m benchmarks.x`\n\n| figure |\n| ------ |\n| 1      |\n\n"
    everything.main([*given, "-parts=second"])
    first = "### Test machine\n\nold\n\n### First\n\nold\n\n"
    text = f"{first}### Second\n\nanother machine\n\n{table}## More\n\nkept\n"
    assert page.read_text() == text
    with pytest.raises(BenchmarkError, match="### Third"):
        everything.main(given)
    assert page.read_text() == text
    monkeypatch.setattr(everything, "PARTS", parts[:2])
    everything.main(given)
    first = f"### Test machine\n\nanother machine\n\n### First\n\n{table}"
    assert page.read_text() == f"{first}### Second\n\n{table}## More\n\nkept\n"


@pytest.mark.parametrize("part", everything.PARTS, ids=lambda part: part.name)
def test_all_passes_valid_options(part: everything.Part) -> None:
    with pytest.raises(SystemExit) as end:
        part.main([*part.args, "-json=x", "-markdown=y", "-help"])
    assert end.value.code == 0


def test_recovered_log_contains_every_entry(tmp_path: Path) -> None:
    local = LocalCluster.create(tmp_path / "cluster", replace(DEFAULTS, nodes=1), tied=True)
    (node,) = local.nodes.values()
    recovery._write_log(node.directory / "agent.json", 1500)
    local.start()
    try:
        recovery._await_write(node.plan.http_port)
        (status,) = local.status()
        assert status.raft is not None
        # The configuration, the entries, the first entry of the new term, and the write
        assert status.raft["applied_index"] == 1 + 1500 + 1 + 1
    finally:
        node.kill()


def test_commands(tmp_path: Path, temporary: Path) -> None:
    before = f"-before={Path(__file__).parents[2]}"
    commands.main([before, "-parts=run leader-crash", "-seconds=0.1", f"-json={tmp_path}/found.json"])
    (row,) = rows_of(tmp_path / "found.json", "commands")
    assert row["before_s"] > 0
    assert row["now_s"] > 0
    assert not list(temporary.iterdir())
