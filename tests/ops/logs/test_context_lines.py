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
def test_hint_is_shown_next_to_a_cause(explain, level, padding):
    routine = [line("tick")] * padding
    output = explain([*routine, line("ignoring candidate, it's asleep", level), FULL, *routine])
    assert "it's asleep" in output
    assert "tick" not in output


def test_long_duration_is_a_hint(explain):
    output = explain([line("compacted: took=12.5s"), line("flushed: took=12.5ms"), FULL])
    hints, _, remaining = output.partition("Remaining lines")
    assert "compacted" in hints
    assert "flushed" in remaining


def test_healthy_log_shows_only_last_lines(explain):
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


def test_line_with_truncated_prefix_is_recognized(explain):
    output = explain(['appendEntries to: error="dial tcp 10.0.0.2:4647: i/o timeout"', "gadget failed"])
    assert "can't replicate to a follower" in output
    assert "other programs" not in output


def test_end_of_log_does_not_resolve_the_problem(explain):
    late = "2024-03-01 10:00:0{}.000000 W | etcdserver: failed to send out heartbeat on time"
    output = explain(
        [late.format(second) for second in range(3)]
        + ["2024-03-01 10:00:03.000000 W | etcdserver: server is likely overloaded"]
    )
    assert "ended" not in output
    assert "Also:" not in output


def test_problem_without_a_time_has_no_period(explain):
    assert "When:" not in explain(["==> Error starting agent: odd"])


def test_final_signal_is_not_harmless(explain):
    output = explain(["2024-03-01 10:00:00.000000 N | pkg/osutil: received terminated signal, shutting down..."])
    assert output.startswith("Symptom only: n1 was stopped from outside")


def test_connection_refused_by_majority_means_quorum_loss(tmp_path):
    refusals = [at(3, failed(peer, "connection refused")) for peer in (2, 3)]
    lines = [at(0, config(1, 2, 3)), at(2, timeout(2)), at(2, role(1, "candidate", "term=3")), *refusals]
    assert "majority-down" in causes(tmp_path, {"n1": lines})


def test_short_paste_without_a_proven_cause_hides_nothing(explain):
    output = explain([line("tick 1"), line("tick 2"), line("tock"), at(1, failed(2, "i/o timeout"))])
    assert "tock" in output
    assert output.count("tick") == 1


def test_routine_lines_are_not_listed_next_to_a_proven_cause(explain):
    prefix = "2024-03-01 10:00:00.000000"
    output = explain(
        [
            f"{prefix} N | etcdmain: the server is already initialized as member before, starting as etcd member...",
            f"{prefix} I | embed: listening for peers on https://10.0.0.1:2380",
            f"{prefix} C | membership: cluster cannot be downgraded",
        ]
    )
    assert output.startswith("Proven cause")
    assert "n1.log:1" not in output
    assert "n1.log:2" not in output


def test_client_agent_is_not_another_program(explain):
    assert "other programs" not in explain([at(0, "gadget jammed", "client.rpc")])


def test_failed_update_check_is_not_fatal(explain):
    assert "fatal" not in explain([line("tick"), "==> Failed to check for updates: i/o timeout"])


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('}. desc = "x509: certificate has expired or is not yet valid"', "Likely cause: n1 reports a TLS certificate"),
        ("gadget: write /srv/a: no space left on device", "Symptom only: A line reports this error"),
        (at(0, 'gadget jammed: error="open /srv/a: permission denied"'), "Symptom only: n1 reports this error"),
    ],
)
def test_known_error_in_an_unknown_message_is_a_conclusion(explain, text, expected):
    assert explain([text]).startswith(expected)


def test_symptom_includes_its_inner_error(explain):
    output = explain([at(0, "EnsureRegistration failed: odd reply", "consul.fsm")])
    assert "The error is: odd reply." in output.splitlines()[0]


def test_server_receiving_snapshot_is_not_reported_as_uninitialized(tmp_path):
    lines = [
        at(0, "security barrier not initialized", "core"),
        at(5, "snapshot network transfer progress: read-bytes=4096", "storage.raft"),
    ]
    assert causes(tmp_path, {"n1": lines}) == ["receiving-snapshot"]
    installed = at(9, "Installed remote snapshot", "storage.raft")
    assert "receiving-snapshot" not in causes(tmp_path, {"n1": [*lines, installed]})


@pytest.mark.parametrize(("needed", "is_cause"), [(1, True), (2, False)])
def test_sole_voter_at_another_address_is_detected(tmp_path, needed, is_cause):
    lines = [at(0, role(1, "candidate", "term=3")), at(0, f"votes: needed={needed}"), at(1, failed(2, "i/o timeout"))]
    assert ("other-sole-voter" in causes(tmp_path, {"n1": lines})) == is_cause


def test_paste_of_raft_events_is_not_called_healthy(explain):
    assert explain([line("New leader elected: payload=n2")]).startswith("No cause identified")
