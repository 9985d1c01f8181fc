"""Tests of the JSON format of fault models, and of its validation."""

from dataclasses import replace
from math import nan
from typing import Any

import pytest

from raftsim.raft.messages import Vote
from raftsim.server.faults.delays import Delay, Exponential, LongTail, Normal, Uniform
from raftsim.server.faults.fault_json import (
    difference,
    expect_number,
    parse_delay,
    parse_match,
    parse_model,
    plain_delay,
    plain_model,
)
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.faults.message_match import Match

PERFECT = NetworkModel(Uniform(0, 0))


@pytest.mark.parametrize(
    ("plain", "delay"),
    [
        ({"uniform": [0, 3600]}, Uniform(0, 3600)),
        ({"normal": [3, 2, 1]}, Normal(3, 2, 1)),
        ({"exponential": [0.2, 0.1]}, Exponential(0.2, 0.1)),
        ({"long_tail": [1, 2]}, LongTail(1, 2)),
    ],
)
def test_delay_format(plain: object, delay: Delay) -> None:
    assert parse_delay(plain) == delay
    assert plain_delay(delay) == plain


def test_minimum_delay_defaults_to_zero() -> None:
    assert parse_delay({"exponential": [2]}) == Exponential(2, 0)
    assert parse_delay({"normal": [2, 1]}) == Normal(2, 1, 0)


@pytest.mark.parametrize(
    ("plain", "reason"),
    [
        (["uniform"], "one of"),
        ({}, "one of"),
        ({"constant": [1]}, "one of"),
        ({"uniform": [1, 2], "normal": [1, 2]}, "one of"),
        ({"uniform": 1}, "min_s, max_s"),
        ({"uniform": []}, "min_s, max_s"),
        ({"uniform": [1]}, "min_s, max_s"),
        ({"uniform": [1, 2, 3]}, "min_s, max_s"),
        ({"uniform": [1, 3600.5]}, "got 3600.5"),
    ],
)
def test_invalid_delay_is_rejected(plain: object, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        parse_delay(plain)


@pytest.mark.parametrize(
    "changes", [{}, {"fifo": True}, {"loss": 1}, {"duplicate": 1}, {"bytes_per_s": 1e15, "queue_bytes": 1 << 40}]
)
def test_model_format(changes: dict[str, Any]) -> None:
    link = NetworkModel(Uniform(1, 2), **changes)
    plain = {"delay": {"uniform": [1, 2]}, "fifo": False, "queue_bytes": 1048576} | changes
    assert plain_model(link) == plain
    assert parse_model(plain) == link


def test_model_defaults_to_perfect_link() -> None:
    assert parse_model({}) == PERFECT


@pytest.mark.parametrize("value", [1, "false", None])
def test_only_true_enables_fifo(value: object) -> None:
    assert not parse_model({"fifo": value}).fifo


@pytest.mark.parametrize(
    ("plain", "reason"),
    [
        ([], "object"),
        ({"jitter": 1}, "keys"),
        ({"loss": 1.01}, "0 to 1,"),
        ({"duplicate": 1.01}, "0 to 1,"),
        ({"queue_bytes": (1 << 40) + 1}, "got 1099511627777"),
    ],
)
def test_invalid_model_is_rejected(plain: object, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        parse_model(plain)


@pytest.mark.parametrize("value", [True, "1", None, -0.001, nan])
def test_invalid_number_is_rejected(value: object) -> None:
    with pytest.raises(ValueError, match=f"got {value}"):
        expect_number(value)


@pytest.mark.parametrize(
    ("changes", "text"),
    [
        ({}, ""),
        ({"delay": Uniform(0.3, 0.3), "loss": 0.1}, "delay 0.3 s, loss 0.1"),
        ({"delay": Uniform(0.1, 0.3)}, "delay uniform 0.1 0.3 s"),
        ({"duplicate": 0.5, "bytes_per_s": 100}, "duplicate 0.5, bytes_per_s 100"),
    ],
)
def test_difference_lists_changed_properties(changes: dict[str, Any], text: str) -> None:
    assert difference(replace(PERFECT, **changes), PERFECT) == text


def test_match_format() -> None:
    assert parse_match({}) == Match()
    match = parse_match({"kinds": ["vote"], "src": ["a"], "dst": ["b"], "term": "== 2", "index": f"< {2**63}"})
    assert (match.kinds, match.src, match.dst) == ({"vote"}, {"a"}, {"b"})
    assert match.fits(Vote(2, "a", "b", 7, 1))
    assert not match.fits(Vote(2, "a", "b", 2**63, 1))


@pytest.mark.parametrize(
    ("sign", "terms"), [(">=", [3, 4]), ("<=", [2, 3]), ("==", [3]), ("!=", [2, 4]), (">", [4]), ("<", [2])]
)
def test_comparison_operators(sign: str, terms: list[int]) -> None:
    match = parse_match({"term": f"{sign} 3"})
    assert [term for term in (2, 3, 4) if match.fits(Vote(term, "a", "b", 7, 1))] == terms


@pytest.mark.parametrize(
    ("plain", "reason"),
    [
        ({"from": ["a"]}, "keys"),
        ({"src": "a"}, "list of strings"),
        ({"dst": ["a", 1]}, "list of strings"),
        ({"kinds": ["vote", "ping"]}, "kind: ping$"),
        ({"term": 3}, "comparison"),
        ({"term": "= 3"}, "got '= 3'"),
        ({"term": "> -1"}, "comparison"),
        ({"term": "> \N{FULLWIDTH DIGIT THREE}"}, "comparison"),
        ({"index": "> " + "1" * 20}, "comparison"),
    ],
)
def test_invalid_match_is_rejected(plain: object, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        parse_match(plain)
