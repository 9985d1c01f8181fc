"""Unit tests for the link model. tests/sim/test_network.py covers its effects on a cluster."""

from __future__ import annotations

from random import Random
from statistics import median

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
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.faults.message_match import KINDS, Match, index_of, kind_of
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


@pytest.mark.parametrize("model", [{"bytes_per_s": 0}, {"queue_bytes": -1}])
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
