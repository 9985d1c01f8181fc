"""A simulated election is repeatable, and exposes election timers that aren't random."""

from random import Random

import pytest

from raftsim.measure.published.availsim import AVAILSIM
from raftsim.measure.published.election_trial import Election, elect
from raftsim.measure.published.figure16 import FIGURE_16
from raftsim.raft import election
from raftsim.raft.raft import Raft
from raftsim.server.faults.delays import Uniform


def test_fixed_election_timeouts_elect_no_leader(monkeypatch: pytest.MonkeyPatch) -> None:
    """If timeouts are drawn only once from a narrow range, servers that tie keep tying."""

    def reset_timer(raft: Raft, now: float) -> None:
        settings = raft.settings
        drawn = Random(raft.id).uniform(settings.election_timeout_min_s, settings.election_timeout_max_s)
        raft.election_deadline = now + drawn

    monkeypatch.setattr(election, "reset_election_timer", reset_timer)
    election_of_two = Election(
        servers=3, failed=1, unequal=False, timeout_min_s=0.15, timeout_max_s=0.15, delay=Uniform(0.002, 0.002)
    )
    monkeypatch.setattr("raftsim.measure.published.election_trial.MAX_WAIT_S", 10.0)
    with pytest.raises(ValueError, match="no leader was elected"):
        elect(election_of_two, 1)


def test_same_seed_gives_the_same_trial() -> None:
    for setup in (FIGURE_16["150-155"], AVAILSIM["logs differ, 2 failed"]):
        assert elect(setup, 7) == elect(setup, 7)
        assert elect(setup, 7) != elect(setup, 8)
