"""The server that has the problem is blamed, rather than the ones that report it."""

import pytest

from tests.ops.logs.diagnosis.test_diagnose import campaign
from tests.ops.logs.logs import address, at, config, explained, failed, role

REFUSED, TIMEOUT = "connect: connection refused", "i/o timeout"


def starts(k):
    return [at(0, config(1, 2, 3)), at(0, role(k, "follower"))]


def leader_log(error, *more):
    elected = [*campaign(1, 1)[:2], at(2, role(1, "leader"))]
    failures = [at(second, f'failed to heartbeat to: peer={address(2)} error="{error}"') for second in (200, 210, 220)]
    return [*starts(1), *elected, *failures, *more]


def isolated(k, *peers):
    return [
        line for s in (195, 205, 215) for line in (*campaign(k, s), *(at(s + 3, failed(p, TIMEOUT)) for p in peers))
    ]


def claims(directory, logs):
    conclusions = explained(directory, logs)
    return [(one.cause.category, one.servers) for one in conclusions if one.is_ongoing and not one.is_symptom]


@pytest.mark.parametrize(
    ("error", "own_lines", "category"),
    [
        (REFUSED, [], "down"),
        (REFUSED, [at(199, "shutting down server")], "down"),
        (TIMEOUT, [], "paused"),
        (TIMEOUT, isolated(2, 1, 3), "network"),
        (f"dial tcp {address(2)}: {TIMEOUT}", [], "network"),
        (REFUSED, [at(205, config(1, 2, 3)), at(205, role(9, "follower"))], "address"),
    ],
)
def test_servers_own_log_shows_why_it_is_unreachable(error, own_lines, category, tmp_path):
    logs = {"a": leader_log(error), "b": starts(2) + own_lines, "c": starts(3)}
    assert claims(tmp_path, logs) == [(category, ("b",))]


def test_isolated_server_cannot_show_that_a_quiet_peer_is_paused(tmp_path):
    assert not claims(tmp_path, {"b": starts(2) + isolated(2, 1, 3), "c": starts(3)})


def test_reconnected_server_is_not_missing(tmp_path):
    reached = at(225, f'pipelining replication: peer="{{Voter {address(2)} {address(2)}}}"')
    assert not claims(tmp_path, {"a": leader_log(REFUSED, reached), "b": starts(2)})


@pytest.mark.parametrize(
    ("restart", "cause"), [("initial configuration: index=0 servers=[]", "emptied"), (config(2), "restarted-alone")]
)
def test_restart_without_configuration_is_detected(restart, cause, tmp_path):
    lines = [*starts(2), at(100, restart), at(100, role(2, "follower"))]
    assert explained(tmp_path, {"b": lines})[0].cause.id == cause
    assert not explained(tmp_path, {"b": lines[2:]})


def test_restart_at_same_address_is_not_a_move(tmp_path):
    restart = [at(205, config(1, 2, 3)), at(205, role(2, "follower")), *campaign(2, 210)]
    assert not claims(tmp_path, {"a": leader_log(REFUSED), "b": starts(2) + restart, "c": starts(3)})
