"""A failed condition says which of its parts failed."""

import pytest

from raftsim.bughunt.sweep.seed_result import signature
from raftsim.scenario.language.load import parse
from raftsim.scenario.runner import run_simulated


def problem(steps, more=""):
    text = f"name: a\ncluster: {{leader: n1}}\nsteps: [until: {{converged: true}}, {steps}]\n{more}"
    return run_simulated(parse(text, "a.yaml"), 1, lambda _: None, digested=False).problem


@pytest.mark.parametrize(
    ("before", "condition", "mismatch"),
    [
        ("remove: n3", "{leader: one, voters: 3}", "voters is 2 (n1, n2), expected 3"),
        ("", "{node: n2, voters: '> 3'}", "voters is 3 (n1, n2, n3) on n2, expected > 3"),
        ("", "{leader: none, elections: 0}", "leader is n1, expected none; elections is 1, expected 0"),
        ("", "{leader: n3}", "leader is n1, expected n3"),
        ("", "{leader: one, not: [n1]}", "leader is n1, expected one other than n1"),
        ("", "{node: all, role: leader}", "role is follower on n2, n3, expected leader"),
        ("", "{node: n2, term: '> leader.term + 5'}", "term is 1 on n2, expected > 6 (leader.term + 5)"),
        ("crash: n2", "{node: all, term: 1}", "term is unknown (no response) on n2, expected 1"),
        ("crash: n2", "{term: n2.term}", "term is 1, expected n2.term, but that term is unknown (no response) on n2"),
        ("crash: n2", "{converged: true}", "n2 is not responding"),
        ("crash: n1", "{converged: true}", "leader is none, expected one"),
        ("crash: n1", "{voters: 3}", "voters is unknown (there's no leader), expected 3"),
        ("crash: n1", "{node: leader, term: 1}", "term is unknown ('leader' doesn't match any server), expected 1"),
        ("isolate: n2, put: 3", "{converged: true}", "last_index is 2 on n2, expected 5 (leader.last_index)"),
        ("{hold: {kind: vote}, as: votes}", "{held: votes}", "held is 0 for votes, expected >= 1"),
    ],
)
def test_each_kind_of_condition(before, condition, mismatch):
    steps = f"{before}, check: {condition}".removeprefix(", ")
    assert problem(steps, "require_effects: false").partition(" does not hold: ")[2] == mismatch


@pytest.mark.parametrize(
    ("condition", "ending"),
    [
        ("{client: app, acked: '> 9000'}", " for app, expected > 9000"),
        ("{unavailable: {client: app, min: 5s, max: 6s}}", "for a response, expected at least 5 s and at most 6 s"),
        ("{latency: {client: app, p99: 1us}}", " ms for app, expected at most 0.001 ms"),
    ],
)
def test_conditions_on_clients(condition, ending):
    assert problem(f"run: 1s, check: {condition}", "clients: [name: app]").endswith(ending)


@pytest.mark.parametrize(
    ("steps", "more", "verb"),
    [
        ("remove: n3, {until: {voters: 3}, within: 1s}", "", "until"),
        ("remove: n3, {run: 1s, throughout: {voters: 3}}", "", "throughout"),
        ("remove: n3", "expect: {voters: 3, acked: present}", "expect"),
    ],
)
def test_each_kind_of_step(steps, more, verb):
    found = problem(steps, more)
    assert found.startswith(verb)
    assert found.endswith(": voters is 2 (n1, n2), expected 3")


def test_always():
    found = problem("crash: n1, run: 1s", "always: {leader: n1}")
    assert found == "always {leader: n1} no longer holds: leader is none, expected n1"


@pytest.mark.parametrize("step", ["check: {converged: true}", "{until: {converged: true}, within: 1ms}"])
def test_sweep_groups_failures_regardless_of_what_was_observed(step):
    first, second = (problem(f"crash: {server}, {step}") for server in ("n1", "n2"))
    assert "not responding" in second
    assert signature("", first) == signature("", second)
