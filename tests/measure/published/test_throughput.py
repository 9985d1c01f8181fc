"""The throughput of the simulated leader follows from its costs, and a leader that writes first is detected."""

import pytest

from raftsim.measure.published.throughput import (
    ENTRY_S,
    PUBLISHED,
    SEND_S,
    SERIES,
    latency_ms,
    operations_per_s,
    unchanged,
)
from raftsim.raft import replication
from raftsim.raft.log import Entry
from raftsim.raft.messages import Append
from raftsim.raft.raft import Raft


def send_when_written(raft: Raft, follower: str, prev: int, entries: list[Entry]) -> None:
    term = raft.log.term_at(prev)
    assert term is not None
    raft.send_after_sync(Append(raft.term, raft.id, follower, prev, term, entries, raft.commit, raft.round))


def test_syncing_before_sending_adds_one_write_latency(monkeypatch: pytest.MonkeyPatch) -> None:
    """The result matches the `leader writes first` series, which emulates such a leader with extra latency."""
    (parallel,) = latency_ms(unchanged, 0).values
    monkeypatch.setattr(replication, "_send_append", send_when_written)
    (serial,) = latency_ms(unchanged, 0).values
    parallel_figure, serial_figure = SERIES["one write"].figures[0], SERIES["leader writes first"].figures[0]
    assert parallel == pytest.approx(parallel_figure.value, abs=parallel_figure.within)
    assert serial == pytest.approx(serial_figure.value, abs=serial_figure.within)


@pytest.mark.integration
def test_single_client_throughput_levels_off_after_two_servers() -> None:
    one, two, five = (operations_per_s(servers, 1, 0) for servers in (1, 2, 5))
    assert one > 1.3 * two
    assert two == pytest.approx(five, rel=0.05)


@pytest.mark.integration
def test_throughput_is_leader_bound_with_many_clients() -> None:
    for servers in (1, 5):
        limit = 1 / (ENTRY_S + SEND_S * (servers - 1))
        assert 0.9 * limit < operations_per_s(servers, 100, 0) < 1.05 * limit


def test_unreproduced_results_have_no_bounds() -> None:
    has_bounds = {name: {figure.within is not None for figure in SERIES[name].figures[:-1]} for name in PUBLISHED}
    assert has_bounds == {"1 client": {True}, "10 clients": {False}, "100 clients": {True}}
