"""Tests for validating and scaling the protocol settings."""

from typing import Any

import pytest

from raftsim.raft.settings import Settings

INVALID = [
    ("max_append_entries", 0),
    ("commit_delay_s", -1),
    ("election_timeout_max_s", 0.499),
    ("heartbeat_interval_s", 0.5),
    ("heartbeat_interval_s", 0.6),
]


@pytest.mark.parametrize(("name", "value"), INVALID)
def test_invalid_setting_is_rejected(name: str, value: Any) -> None:
    with pytest.raises(ValueError, match=name):
        Settings(**{name: value})


@pytest.mark.parametrize(
    ("name", "value"), [("max_append_entries", 1), ("election_timeout_max_s", 0.5), ("heartbeat_interval_s", 0.499)]
)
def test_setting_at_its_limit_is_accepted(name: str, value: Any) -> None:
    assert getattr(Settings(**{name: value}), name) == value


def test_scaling_multiplies_only_durations() -> None:
    assert Settings().scaled(4) == Settings(
        election_timeout_min_s=2,
        election_timeout_max_s=4,
        heartbeat_interval_s=0.4,
        commit_delay_s=0.08,
        failover_delay_max_s=0.2,
    )


def test_leader_lease_shortens_quorum_timeout() -> None:
    assert Settings().scaled(10).quorum_timeout_s == 10
    assert Settings(leader_lease=True).scaled(10).quorum_timeout_s == 3.5
