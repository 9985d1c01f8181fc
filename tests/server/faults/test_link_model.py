"""Unit tests for the link model. tests/sim/test_network.py covers its effects on a cluster."""

from math import inf
from random import Random
from statistics import median
from typing import Any

import pytest

from raftsim.raft.config import of
from raftsim.raft.log import SnapshotMeta
from raftsim.raft.messages import (
    Append,
    AppendReply,
    IncarnationCheck,
    Install,
    InstallReply,
    Message,
    TimeoutNow,
    Vote,
    VoteReply,
)
from raftsim.server.faults.delays import Delay, Exponential, LongTail, Normal, Uniform
from raftsim.server.faults.link_model import HEADER_BYTES, LinkModel, NetworkModel, effects_of, size_of, zoned
from raftsim.server.faults.message_match import KINDS, Match, index_of, kind_of
from raftsim.server.peer_messages import Packet
from tests.raft.harness import command


@pytest.mark.parametrize(
    ("delay", "mean"), [(Uniform(0.01, 0.03), 0.02), (Normal(0.02, 0.002), 0.02), (Exponential(0.02, 0.005), 0.02)]
)
def test_delays_have_the_configured_mean(delay: Delay, mean: float) -> None:
    rng = Random(1)
    draws = [delay.draw(rng) for _ in range(5_000)]
    assert min(draws) >= 0
    assert sum(draws) / len(draws) == pytest.approx(mean, rel=0.05)


@pytest.mark.parametrize("wrong", [{"loss": 1.5}, {"loss": -0.1}, {"duplicate": 2}])
def test_probability_is_between_0_and_1(wrong: dict[str, float]) -> None:
    with pytest.raises(ValueError, match="probability"):
        NetworkModel(**wrong)  # type: ignore[arg-type]


def test_long_tail_has_the_configured_median_and_p99() -> None:
    rng = Random(1)
    drawn = sorted(LongTail(0.01, 0.2).draw(rng) for _ in range(20_000))
    assert median(drawn) == pytest.approx(0.01, rel=0.05)
    assert drawn[19_800] == pytest.approx(0.2, rel=0.15)
    assert drawn[-1] > 0.5  # it is a tail


@pytest.mark.parametrize(("middle", "worst"), [(0, 1), (2, 1)])
def test_invalid_long_tail_is_rejected(middle: float, worst: float) -> None:
    with pytest.raises(ValueError, match="a long-tail delay requires"):
        LongTail(middle, worst)


@pytest.mark.parametrize("model", [{"bytes_per_s": 0}, {"bytes_per_s": -1}, {"queue_bytes": 0}, {"queue_bytes": -1}])
def test_bandwidth_and_queue_must_be_positive(model: dict[str, int]) -> None:
    with pytest.raises(ValueError, match="must be positive"):
        NetworkModel(**model)  # type: ignore[arg-type]


def test_message_kinds_and_indexes() -> None:
    one, two = "a", "b"
    votes = [Vote(2, one, two, 7, 1, pre=pre) for pre in (False, True)]
    replies: list[Message] = [VoteReply(2, one, two, granted=True, pre=pre) for pre in (False, True)]
    rest: list[tuple[Message, str, int | None]] = [
        (Append(2, one, two, 5, 1, [command(1, 6), command(1, 7)]), "append", 7),
        (Append(2, one, two, 5, 1), "heartbeat", 5),
        (AppendReply(2, one, two, ok=True, index=9), "append-reply", 9),
        (Install(2, one, two, SnapshotMeta(4, 1, of(one, two), 1), 0, b"", last=True), "install", 4),
        (InstallReply(2, one, two, 4, 0, done=False), "install-reply", 4),
        (TimeoutNow(2, one, two), "timeout-now", None),
        (IncarnationCheck(2, one, two, 1, 0, begun=False), "hail", None),
    ]
    assert [(kind_of(vote), index_of(vote)) for vote in votes] == [("vote", 7), ("pre-vote", 7)]
    assert [(kind_of(reply), index_of(reply)) for reply in replies] == [("vote-reply", None), ("pre-vote-reply", None)]
    assert [(message, kind_of(message), index_of(message)) for message, *_ in rest] == rest
    assert {kind_of(m) for m in (*votes, *replies, *(message for message, *_ in rest))} == set(KINDS)


@pytest.mark.parametrize(
    ("match", "fits"),
    [
        (Match(), True),
        (Match(kinds={"append"}), True),
        (Match(kinds={"heartbeat", "vote"}), False),
        (Match(src={"a"}, dst={"b"}), True),
        (Match(src={"b"}), False),
        (Match(dst={"a"}), False),
        (Match(term=lambda term: term == 2), True),
        (Match(term=lambda term: term > 2), False),
        (Match(index=lambda index: index == 6), True),
        (Match(index=lambda index: index == 5), False),
    ],
)
def test_match_fields(match: Match, fits: bool) -> None:
    assert match.fits(Append(2, "a", "b", 5, 1, [command(1, 6)])) is fits
    assert not Match(index=lambda _: True).fits(TimeoutNow(2, "a", "b"))


LINK = ("a", "b")
CONSTANT = Uniform(0.5, 0.5)


def packet(wire_bytes: int = 128) -> Packet:
    return Packet("a", "b", 1, "data", wire_bytes - HEADER_BYTES, "")


def test_long_tail_with_p99_at_median_is_constant() -> None:
    assert LongTail(0.2, 0.2).draw(Random(1)) == 0.2


@pytest.mark.parametrize("delay", [Uniform(2, 3), Normal(3, 5, 2), Exponential(3, 2)])
def test_delay_is_bounded_by_minimum(delay: Delay) -> None:
    rng = Random(1)
    assert 2 <= min(delay.draw(rng) for _ in range(200)) < 2.1


@pytest.mark.parametrize("probability", [0, 0.25, 1])
@pytest.mark.parametrize(("fault", "outcome"), [("loss", ["loss"]), ("duplicate", [10.5, 10.5])])
def test_loss_and_duplication_rates(fault: str, outcome: list[Any], probability: float) -> None:
    changes: dict[str, Any] = {fault: probability}
    links, network = LinkModel(Random(1)), NetworkModel(CONSTANT, **changes)
    outcomes = [links.send(LINK, network, packet(), 10) for _ in range(1000)]
    assert outcomes.count(outcome) == pytest.approx(1000 * probability, rel=0.2)
    assert outcomes.count(outcome) + outcomes.count([10.5]) == 1000


@pytest.mark.parametrize(("fifo", "arrival"), [(False, 11.5), (True, 15)])
def test_fifo_prevents_reordering(fifo: bool, arrival: float) -> None:
    links = LinkModel(Random(1))
    assert links.send(LINK, NetworkModel(Uniform(5, 5), fifo=fifo), packet(), 10) == [15]
    assert links.send(LINK, NetworkModel(CONSTANT, fifo=fifo), packet(), 11) == [arrival]


def test_connection_data_is_delayed_and_ordered_per_link() -> None:
    links = LinkModel(Random(1))
    assert links.in_order(LINK, NetworkModel(Uniform(5, 5)), 10) == 15
    assert links.in_order(LINK, NetworkModel(CONSTANT), 11) == 15
    assert links.in_order(("b", "a"), NetworkModel(CONSTANT), 11) == 11.5


def test_queue_fills_to_its_limit_and_drains() -> None:
    links, network = LinkModel(Random(1)), NetworkModel(CONSTANT, bytes_per_s=64, queue_bytes=256)
    assert links.send(LINK, network, packet(128), 10) == [12.5]
    assert links.send(LINK, network, packet(129), 10) == ["queue"]
    assert links.send(LINK, network, packet(128), 10) == [14.5]
    assert links.send(LINK, network, packet(128), 12) == [16.5]
    assert links.send(LINK, network, packet(128), 30) == [32.5]


def test_only_empty_queue_accepts_oversized_message() -> None:
    links, network = LinkModel(Random(1)), NetworkModel(CONSTANT, bytes_per_s=1, queue_bytes=1)
    assert [links.send(LINK, network, packet(100), now) for now in (10, 109, 110)] == [[110.5], ["queue"], [210.5]]


def test_lifting_bandwidth_limit_bypasses_queue() -> None:
    links = LinkModel(Random(1))
    links.send(LINK, NetworkModel(CONSTANT, bytes_per_s=1), packet(), 10)
    assert links.send(LINK, NetworkModel(CONSTANT), packet(), 11) == [11.5]


def test_message_size_is_header_plus_payload() -> None:
    entry = command(1, 6)
    assert size_of(TimeoutNow(2, "a", "b")) == HEADER_BYTES
    assert size_of(Append(2, "a", "b", 5, 1, [entry, entry])) == HEADER_BYTES + 2 * entry.size
    assert size_of(Install(2, "a", "b", SnapshotMeta(4, 1, of("a"), 1), 0, b"state", last=True)) == HEADER_BYTES + 5


def test_only_active_faults_have_effects() -> None:
    assert effects_of({"loss": 0, "duplicate": 0, "bytes_per_s": inf}) == set()
    assert effects_of({"loss": 1, "delay": CONSTANT}) == {"loss", "sent"}
    assert effects_of({"duplicate": 0.1, "bytes_per_s": 5}) == {"duplicate", "thin"}


def test_zone_matrix_is_symmetric_unless_both_directions_are_given() -> None:
    zones = {"a": "east", "b": "west", "c": "north"}
    slow, lossy = NetworkModel(CONSTANT), NetworkModel(loss=0.5)
    matrix = {("east", "east"): slow, ("east", "west"): slow}
    assert zoned(zones, matrix) == {("a", "b"): slow, ("b", "a"): slow}
    assert zoned(zones, matrix | {("west", "east"): lossy}) == {("a", "b"): slow, ("b", "a"): lossy}
