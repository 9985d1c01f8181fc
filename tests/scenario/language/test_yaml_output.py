"""Scenarios round-trip through YAML, and can be simplified as plain data."""

import json
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from raftsim.bughunt.shrink.simplifications import fewer_servers, places
from raftsim.scenario.language.durations import parse_seconds
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.yaml_output import duration, read, with_steps, write
from raftsim.scenario.runner import run_simulated
from tests.depth import scaled

FILES = sorted((Path(__file__).parents[3] / "scenarios").glob("*.yaml"))


@pytest.mark.parametrize("file", FILES, ids=[file.stem for file in FILES])
def test_scenario_round_trip(file: Path) -> None:
    text = file.read_text()
    again = write(read(text), ["a comment"])
    assert read(again) == {key: value for key, value in read(text).items() if key != "paper"}


@pytest.mark.parametrize("name", ["storm", "crash-mid-replication", "moving-between-regions"])
def test_rewritten_scenario_has_the_same_digest(name: str) -> None:
    text = next(file for file in FILES if file.stem == name).read_text()
    versions = text, write(read(text), [])
    one, two = (run_simulated(parse(version, "x"), 3, lambda _: None, until_s=1.0) for version in versions)
    assert (one.verdict, one.digest) == (two.verdict, two.digest)


@given(st.integers(1, 3_600_000_000) | st.integers(1, 3_600_000).map(lambda millis: millis * 1000))
def test_duration_round_trip(micros: int) -> None:
    seconds = parse_seconds(duration(micros / 1e6))
    assert seconds is not None
    assert round(seconds * 1e6) == micros


def test_durations_are_written_in_readable_units() -> None:
    assert [duration(time_s) for time_s in (0.15, 2.0, 1.5, 0.0005, 61.0, 1.234567, 1e-9)] == [
        "150ms", "2s", "1.5s", "500us", "61s", "1234.567ms", "1us",
    ]  # fmt: skip


# Random text is almost always quoted. These fragments also produce strings that YAML could mistake for other values.
YAML_FRAGMENTS = [
    "true",
    "null",
    "~",
    "0",
    "1",
    "0x",
    "0b",
    "0o",
    "e",
    "_",
    ".",
    "inf",
    "-",
    "+",
    "%",
    ":",
    " ",
    "n1",
    ">=",
]


@settings(max_examples=scaled(200))
@given(
    st.lists(st.sampled_from(YAML_FRAGMENTS), min_size=1, max_size=3).map("".join)
    | st.from_regex(r"[a-z0-9][a-zA-Z0-9_.%-]{0,4}", fullmatch=True)
    | st.text()
    | st.booleans()
    | st.integers(0, 1 << 60)
)
def test_scalar_round_trip(value: object) -> None:
    text = write({"name": "x", "about": value, "steps": [{"run": "1s"}]})
    assert repr(read(text)["about"]) == repr(value)


AS_JSON = [
    None, "null", "true", "0x10", "0o7", "1_000", "1e3", "2026-12-20", "a  b", " a ", "a\nb", "# a", "a: b", "'", '"',
    "\U0001f600", "\u2028", "\x85", "\x7f", "\ufeff", 10**25, 1.0, 1e-12, 1e300, 0.00001, {"a": None, "1": [{}]},
]  # fmt: skip


@pytest.mark.parametrize("value", AS_JSON, ids=ascii)
def test_request_body_round_trip(value: object) -> None:
    text = json.dumps({"name": "x", "steps": [{"operator": {"put": "/v1/var/a", "send": value}}]})
    for written in (text, write(read(text)), write(read(write(read(text))))):
        (step,) = parse(written, "x").steps
        assert repr(json.loads(step.action.send)) == repr(value)


def test_newline_in_a_comment_cannot_inject_keys() -> None:
    text = write({"name": "x", "steps": [{"run": "1s"}]}, ["got \x1b[31m\nname: y"])
    assert parse(text, "x").name == "x"


def test_dropping_a_step_drops_dependent_steps() -> None:
    document = read(
        """
name: x
steps:
  - until: {leader: one}
    as: old
  - hold: {kind: append, from: old}
    as: late
  - crash: follower
    as: dead
  - until: {held: {late: 2}}
  - restart: dead
expect: [{leader: one, not: [old]}, {leader: one}]
"""
    )
    left = with_steps(document, document["steps"][1:])
    assert left["steps"] == [{"crash": "follower", "as": "dead"}, {"restart": "dead"}]
    assert left["expect"] == [{"leader": "one"}]


def test_removing_a_server_renumbers_the_rest() -> None:
    document = read(
        """
name: x
cluster: {nodes: 3}
steps:
  - put: 1
    via: n2
  - partition: [[n1, n2], [n3]]
  - crash: n2
  - restart: n3
  - change: {n2: remove, n3: voter}
"""
    )
    without_n2 = list(fewer_servers(document))[1]
    assert without_n2["cluster"] == {"nodes": 2}
    assert without_n2["steps"] == [
        {"put": 1},
        {"partition": [["n1"], ["n2"]]},
        {"restart": "n2"},
        {"change": {"n2": "voter"}},
    ]
    assert [other["cluster"]["nodes"] for other in fewer_servers(document)] == [2, 2, 2, 1, 1, 1]


@pytest.mark.parametrize("name", ["clock-drift", "leader-crash"])
def test_simplifications_differ_and_are_mostly_valid(name: str) -> None:
    document = read((FILES[0].parent / f"{name}.yaml").read_text())
    texts = [write(other) for other in [*places(document), *fewer_servers(document)]]
    assert write(document) not in texts
    assert len(texts) > 20
    assert sum(is_scenario(text) for text in texts) > len(texts) / 2


def is_scenario(text: str) -> bool:
    try:
        parse(text, "x")
    except BadScenario:
        return False
    return True
