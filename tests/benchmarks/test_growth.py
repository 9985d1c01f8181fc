"""The growth benchmark's workloads run, and its verdict follows from the measurements."""

import json
import sys
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from subprocess import PIPE, Popen

import pytest

from benchmarks.growth import command
from benchmarks.growth.cases import CASES
from benchmarks.growth.measurement import Cost
from benchmarks.growth.worker import WARM_UP_SIZE, cpu_time_s
from benchmarks.systems import BenchmarkError

pytestmark = [pytest.mark.integration, pytest.mark.linux]


def rows_of(tmp_path, *args):
    command.main([*args, f"-json={tmp_path / 'rows.json'}"])
    return json.loads((tmp_path / "rows.json").read_text())["rows"]


@pytest.fixture
def script_rounds(monkeypatch):
    """Return a function that replaces the measurements with rounds of (CPU growth, memory growth)."""

    def script(*rounds):
        remaining = [[Cost(1, 10), Cost(cpu, 10 * memory)] for cpu, memory in rounds]
        monkeypatch.setattr(command, "measure", lambda *_: remaining.pop(0))

    return script


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.name)
def test_workload_passes_its_own_checks_twice(case, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with closing(case.workload(WARM_UP_SIZE)) as operations:
        for _ in range(2):
            next(operations)()


def test_measurement_reports_both_sizes():
    case = replace(CASES[0], sizes=(1, 2))
    costs = command.measure(Path(__file__).parents[2], case, 0.001)
    assert [type(cost) for cost in costs] == [Cost, Cost]


@pytest.mark.parametrize("has_exited", [False, True])
def test_cpu_time_includes_child_processes(has_exited):
    program = "import sys, time\nwhile time.process_time() < 0.2: pass\nprint(flush=True)\nsys.stdin.read()"
    with Popen([sys.executable, "-c", f"input()\n{program}"], stdin=PIPE, stdout=PIPE, bufsize=0) as child:

        def operation():
            child.stdin.write(b"\n")
            child.communicate() if has_exited else child.stdout.readline()

        assert cpu_time_s(operation) > 0.1


def failing_workload(_):
    assert not "done"
    yield lambda: None


def test_failed_check_fails_the_run_even_if_python_optimizes(monkeypatch):
    monkeypatch.setenv("PYTHONOPTIMIZE", "1")
    with pytest.raises(BenchmarkError, match="AssertionError"):
        command.measure(Path(__file__).parents[2], replace(CASES[0], workload=failing_workload), 0.001)


def test_before_runs_the_other_checkouts_code(tmp_path, monkeypatch):
    (tmp_path / "raftsim").mkdir()
    (tmp_path / "raftsim" / "__init__.py").write_text("raise SystemExit('the other checkout')")
    monkeypatch.setattr(command, "_confirmed_growth", lambda *_: None)
    with pytest.raises(BenchmarkError, match=r"write_one_variable\(200\) .* failed:\nthe other checkout"):
        command.main(["-cases=steps", f"-before={tmp_path}"])


def test_before_must_be_a_checkout(tmp_path, capsys):
    with pytest.raises(SystemExit):
        command.main([f"-before={tmp_path}"])
    assert "isn't a checkout" in capsys.readouterr().err


def test_only_this_checkout_has_to_meet_the_limits(tmp_path, script_rounds):
    script_rounds((12, 15), (50, 50))
    (row,) = rows_of(tmp_path, "-cases=steps", f"-before={Path(__file__).parents[2]}")
    assert (row["now"]["cpu"], row["before"]["cpu"], row["exceeded"]) == (12, 50, [])


@pytest.mark.parametrize(("growth", "cost"), [((12.1, 10), "cpu"), ((10, 15.1), "memory")])
def test_exceeding_a_limit_in_most_rounds_fails(script_rounds, capsys, growth, cost):
    script_rounds(growth, (10, 10), growth)
    with pytest.raises(BenchmarkError, match=rf"steps \({cost}\)"):
        command.main(["-cases=steps"])
    assert "FAILED" in capsys.readouterr().out


def test_one_noisy_round_does_not_fail(tmp_path, script_rounds):
    script_rounds((20, 10), (10, 10), (11, 10))
    (row,) = rows_of(tmp_path, "-cases=steps")
    assert row["now"]["cpu"] == 11


def test_known_miss_is_shown_and_only_excuses_cpu_time(script_rounds, capsys):
    script_rounds((16, 10), *[(16, 20)] * 3)
    command.main(["-cases=replacements"])
    assert "| missed" in capsys.readouterr().out
    with pytest.raises(BenchmarkError, match=r"replacements \(memory\)"):
        command.main(["-cases=replacements"])


def test_known_miss_fails_if_it_gets_worse(script_rounds):
    script_rounds(*[(25, 10)] * 3)
    with pytest.raises(BenchmarkError, match=r"replacements \(cpu\)"):
        command.main(["-cases=replacements"])
