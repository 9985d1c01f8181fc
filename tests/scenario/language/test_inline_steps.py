"""Inline steps passed with the `-do` option."""

import pytest

from raftsim.scenario.language.inline_steps import scenario_of
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.read_steps import VERBS

# inline step -> equivalent YAML
STEPS = {
    "crash leader": "{crash: leader}",
    "crash leader as old": "{crash: leader, as: old}",
    "until leader one, committed >= 20 within 5s": '{until: {leader: one, committed: ">= 20"}, within: 5s}',
    "until converged true": "{until: {converged: true}}",
    "until converged within 5s": "{until: {converged: true}, within: 5s}",
    "until leader one, converged": "{until: {leader: one, converged: true}}",
    "add n4": "{join: {ids: [n4], voter: false}}",
    "add n4 n5 zone eu": "{join: {ids: [n4, n5], zones: [eu, eu], voter: false}}",
    "add n4 n5 zone eu us": "{join: {ids: [n4, n5], zones: [eu, us], voter: false}}",
    "stop n1 n2 as old": "{stop: [n1, n2], as: old}",
    "stop n1, n2": "{stop: [n1, n2]}",
    "stop others leader": "{stop: {others: leader}}",
    "heal": "{heal: all}",
    "clear_faults except slow": "{clear_faults: {except: slow}}",
    "run 2s throughout leader one, term unchanged": "{run: 2s, throughout: {leader: one, term: unchanged}}",
    "put 20 acked >= 3 wait true": '{put: 20, acked: ">= 3", wait: true}',
    "isolate others leader": "{isolate: {others: leader}}",
    "put {count: 6, clients: 2} wait false": "{put: {count: 6, clients: 2}, wait: false}",
    "until leader one, not [n1, n2]": "{until: {leader: one, not: [n1, n2]}}",
    "operator {put: /v1/var/a, send: {a: null}}": '{operator: {put: "/v1/var/a", send: {a: null}}}',
    "operator {put: /v1/var/a, send: {a: 'x  y; status }'}}  status  200": (
        '{operator: {put: "/v1/var/a", send: {a: "x  y; status }"}}, status: 200}'
    ),
    "operator {put: /v1/var/a, send: {a: it's, b: don't}}": (
        """{operator: {put: "/v1/var/a", send: {a: "it's", b: "don't"}}}"""
    ),
}


@pytest.mark.parametrize("typed", STEPS)
def test_inline_step_translates_to_yaml(typed: str) -> None:
    assert scenario_of(typed).text.splitlines()[-1] == f"  - {STEPS[typed]}"


@pytest.mark.parametrize("verb", [name for name, verb in VERBS.items() if verb.takes_list])
def test_server_steps_accept_multiple_servers(verb: str) -> None:
    options = {"pick": " as pair"}.get(verb, "")
    head = "name: x\ncluster: {raft_protocol: 3}\nsteps:\n"
    assert f"{{{verb}: [n1, n2]" in scenario_of(f"{verb} n1 n2{options}", head).text


def test_inline_steps_start_by_waiting_for_a_leader() -> None:
    scenario = scenario_of("crash leader; ; run 2s;")
    assert scenario.text.splitlines()[2:] == ["  - until: {leader: one}", "  - {crash: leader}", "  - {run: 2s}"]
    assert scenario.file == "-do='crash leader; ; run 2s;'"


def test_line_breaks_separate_steps() -> None:
    assert scenario_of("\nstop n1\r\n  start n1\n").text == scenario_of("stop n1; start n1").text


@pytest.mark.parametrize(
    ("typed", "same"),
    [
        ("until leader one\n  within 5s; put 3", "until leader one within 5s; put 3"),
        ("put 5\n\n  via leader\nheal", "put 5 via leader; heal"),
        ("until leader one,\nconverged", "until leader one, converged"),
    ],
)
def test_line_without_a_verb_continues_its_step(typed: str, same: str) -> None:
    assert scenario_of(typed).text == scenario_of(same).text


@pytest.mark.parametrize(
    ("typed", "problem"),
    [
        ("crash leader; crsh n1", "-do:1:15: error: unknown step 'crsh' (did you mean 'crash'?)"),
        ("run 2y", "-do:1:1: error: expected a duration"),
        ("run {2s", '-do:1:1: error: expected a duration such as 150ms, got "{2s"'),
        ("run 1s; operator {put: /v1/var/a, send: .nan}", "-do:1:9: error: JSON can't represent the number .nan"),
        ("crash", "-do:1:1: error: expected a server (choose from: all, "),
        ("transfer n1 n2", "-do:1:1: error: "),
        ("add", "-do:1:1: error: 'add' requires a server name"),
        ("add n6 zone", "-do:1:1: error: 'zone' requires"),
        ("heal; add n6 n7 zone eu us uk", "-do:1:7: error: 'zone' requires"),
        (" ; ", "-do:1:1: error: no steps specified"),
        ("heal\n  crash n9", "-do:2:3: error: unknown server 'n9'"),
        ("heal; stop n1, start n1", "-do:1:7: error: use ';' to separate steps"),
        ("stop n1 start n1", "-do:1:1: error: use ';' to separate steps"),
        ("add n6, promote n6", "-do:1:1: error: use ';' to separate steps"),
    ],
)
def test_errors_report_the_column_of_their_step(typed: str, problem: str) -> None:
    with pytest.raises(BadScenario) as bad:
        scenario_of(typed)
    assert bad.value.lines()[0].startswith(problem)
