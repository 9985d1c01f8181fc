"""What the output shows of short pastes, and of lines below the warning level."""

import pytest

from raftsim.cli.main import main
from tests.ops.logs.logs import at, causes, config, failed, role, timeout, written

FULL = at(1, 'failed to commit logs: error="write /data/raft.db: no space left on device"')


def line(message, level="INFO"):
    return f"2024-03-01T10:00:00.000Z [{level}] nomad: {message}"


@pytest.fixture
def explain(tmp_path, capsys):
    def run(lines, *options):
        assert main(["explain", *options, *written(tmp_path, {"n1": lines})]) == 0
        return capsys.readouterr().out

    return run


@pytest.mark.parametrize("padding", [0, 300])
@pytest.mark.parametrize("level", ["INFO", "DEBUG"])
def test_a_hint_is_shown_next_to_a_cause(explain, level, padding):
    routine = [line("tick")] * padding
    output = explain([*routine, line("ignoring candidate, it's asleep", level), FULL, *routine])
    assert "it's asleep" in output
    assert "tick" not in output


def test_a_long_duration_is_a_hint(explain):
    output = explain([line("compacted: took=12.5s"), line("flushed: took=12.5ms"), FULL])
    assert "compacted" in output
    assert "flushed" not in output


def test_a_healthy_log_shows_only_how_it_ends(explain):
    output = explain([line("skipping the upgrade check"), *[line("tick")] * 20_000, line("tock")])
    assert output.startswith("No problems found")
    assert "skipping" not in output
    assert output.endswith("tock\n")


def test_lines_with_different_errors_are_all_shown(explain):
    errors = ["dial tcp 10.0.0.2:4647: i/o timeout", "dial tcp 127.0.0.1:4647: i/o timeout", "odd reply"] * 2
    output = explain([at(second, failed(2, error)) for second, error in enumerate(errors)])
    assert all(error in output for error in errors)


@pytest.mark.parametrize("options", [(), ("-json",)])
def test_hints_and_last_lines_are_anonymized(explain, options):
    output = explain([line("ignoring 10.9.8.7"), line("joined 10.9.8.6")], "-anonymize", *options)
    assert "ignoring" in output
    assert "10.9.8" not in output


def test_a_line_without_its_start_is_recognized(explain):
    output = explain(['appendEntries to: error="dial tcp 10.0.0.2:4647: i/o timeout"', "gadget failed"])
    assert "can't replicate to a follower" in output
    assert "other programs" not in output


def test_a_log_that_stops_does_not_end_the_problem(explain):
    late = "2024-03-01 10:00:0{}.000000 W | etcdserver: failed to send out heartbeat on time"
    output = explain(
        [late.format(second) for second in range(3)]
        + ["2024-03-01 10:00:03.000000 W | etcdserver: server is likely overloaded"]
    )
    assert "ended" not in output
    assert "Also:" not in output


def test_a_problem_without_a_time_has_no_period(explain):
    assert "When:" not in explain(["==> Error starting agent: odd"])


def test_a_final_signal_is_not_harmless(explain):
    output = explain(["2024-03-01 10:00:00.000000 N | pkg/osutil: received terminated signal, shutting down..."])
    assert output.startswith("Symptom only: n1 was stopped from outside")


def test_a_majority_that_refuses_connections_is_a_lost_quorum(tmp_path):
    refusals = [at(3, failed(peer, "connection refused")) for peer in (2, 3)]
    lines = [at(0, config(1, 2, 3)), at(2, timeout(2)), at(2, role(1, "candidate", "term=3")), *refusals]
    assert "majority-down" in causes(tmp_path, {"n1": lines})
