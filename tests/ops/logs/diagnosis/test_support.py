"""A generic phrase is a symptom until an independent line supports it."""

import pytest

from raftsim.ops.logs.diagnosis.usual_causes import usual_causes
from raftsim.ops.logs.diagnosis.wording import summary
from raftsim.ops.why.findings import Confidence
from tests.ops.logs.logs import at, causes, explained, failed

TOO_LARGE = "request body too large"
MISSING = "open /srv/x: no such file or directory"


def error(second, reason, operation="failed to forward", module="nomad.rpc"):
    return at(second, f'{operation}: error="{reason}"', module).replace("[WARN] ", "[ERROR]")


@pytest.mark.parametrize("reason", [TOO_LARGE, MISSING, "too many requests", "lookup db: no such host"])
def test_generic_phrase_is_quoted_as_a_symptom(reason, tmp_path):
    [conclusion] = explained(tmp_path, {"a": [error(0, reason)]})
    assert (conclusion.confidence, conclusion.servers) == (Confidence.SYMPTOM, ())
    assert reason in summary(conclusion)
    assert usual_causes(conclusion)


@pytest.mark.parametrize(
    "line",
    [
        pytest.param(error(5, TOO_LARGE), id="retry"),
        pytest.param(error(0, f"forwarding: {TOO_LARGE}", "request failed", "http"), id="wrapped by a caller"),
        pytest.param(error(7200, "key too large", "request failed", "http"), id="hours later"),
        pytest.param(error(5, MISSING, "request failed", "http"), id="another cause"),
    ],
)
def test_dependent_or_unrelated_line_is_no_support(line, tmp_path):
    conclusions = explained(tmp_path, {"a": [error(0, TOO_LARGE), line]})
    assert {conclusion.confidence for conclusion in conclusions} == {Confidence.SYMPTOM}


@pytest.mark.parametrize(
    "logs",
    [
        {"a": [error(0, TOO_LARGE)], "b": [error(5, TOO_LARGE)]},
        {"a": [error(0, TOO_LARGE), error(5, "key too large", "request failed", "http")]},
    ],
    ids=["another server", "another operation"],
)
def test_independent_line_makes_the_cause_likely_and_is_quoted(logs, tmp_path):
    conclusion = explained(tmp_path, logs)[0]
    assert (conclusion.cause.id, conclusion.confidence) == ("too-large", Confidence.LIKELY)
    assert len(conclusion.evidence) == 2


@pytest.mark.parametrize(("reason", "confidence"), [(MISSING, Confidence.LIKELY), (TOO_LARGE, Confidence.SYMPTOM)])
def test_exit_supports_only_a_phrase_with_one_meaning(reason, confidence, tmp_path):
    [conclusion] = explained(tmp_path, {"a": [f"==> Error starting agent: {reason}"]})
    assert conclusion.confidence is confidence


@pytest.mark.parametrize("prefix", ["", "Mar 01 10:00:00 host-1 nomad[7]: "], ids=["file", "journal"])
@pytest.mark.parametrize(("original", "copy"), [([0], [0]), ([0, 5], [0, 5]), ([0, 5], [5]), ([0, 5], [5, 9])])
def test_copy_of_a_log_is_no_support(original, copy, prefix, tmp_path):
    logs = {
        "a": [error(second, TOO_LARGE) for second in original],
        "b": [prefix + error(second, TOO_LARGE) for second in copy],
    }
    assert {conclusion.confidence for conclusion in explained(tmp_path, logs)} == {Confidence.SYMPTOM}


def test_one_simultaneous_line_does_not_make_a_copy(tmp_path):
    seconds = {"a": (0, 40, 100, 200), "b": (0, 60, 130, 220)}
    logs = {name: [error(second, TOO_LARGE) for second in own] for name, own in seconds.items()}
    assert explained(tmp_path, logs)[0].confidence is Confidence.LIKELY


def test_specific_error_needs_no_support(tmp_path):
    [conclusion] = explained(tmp_path, {"a": [error(0, "write /srv/raft.db: no space left on device")]})
    assert conclusion.confidence is Confidence.LIKELY
    assert not usual_causes(conclusion)


def test_one_servers_refused_connections_do_not_show_that_a_peer_is_down(tmp_path):
    refusals = [at(second, failed(2, "connection refused")) for second in (1, 2)]
    assert causes(tmp_path, {"a": refusals}) == ["peer-away"]
    assert causes(tmp_path, {"a": refusals, "c": refusals})[0] == "down"
    assert causes(tmp_path, {"a": [at(0, failed(2, "EOF")), *refusals]})[0] == "down"


@pytest.mark.parametrize(("token", "confidence"), [("anonymous token", Confidence.LIKELY), ("a1", Confidence.SYMPTOM)])
def test_one_denial_is_a_cause_only_if_the_agent_has_no_token(token, confidence, tmp_path):
    line = at(0, f'Coordinate update blocked by ACLs: accessorID="{token}"', "agent")
    assert explained(tmp_path, {"consul": [line]})[0].confidence is confidence


@pytest.mark.parametrize(("lost_peer", "cause"), [("729934363faa4a24", "down"), ("8211f1d0f64f3269", "peer-away")])
def test_lost_stream_shows_that_a_refusing_peer_was_up(lost_peer, cause, tmp_path):
    messages = [
        f"lost the TCP streaming connection with peer {lost_peer} (stream Message writer)",
        "health check for peer 729934363faa4a24 could not connect: dial tcp 10.0.0.2:2380: connection refused",
    ]
    lines = [f"2024-03-01 10:00:00.000000 W | rafthttp: {message}" for message in messages]
    assert causes(tmp_path, {"a": lines})[0] == cause


def test_fatal_error_is_classified_by_its_whole_message(tmp_path):
    line = 'Mar  1 10:00:00 a k3s[9]: time="2024-03-01T10:00:00Z" level=fatal msg="yaml: line 3: found a tab"'
    assert causes(tmp_path, {"a": [line]}) == ["bad-configuration"]
