"""Every command that checks a run detects each violation, and exercises each invariant in a correct run.

The rows are generated from the lists of invariants, so a new invariant fails here until it has both kinds of run.

A broken run is an ordinary run with an injected violation. Either it starts with a trace from tests/check, or its
clients have an invalid history. `raftsim explore` checks states instead of events, so it gets an invalid state.
"""

import asyncio
import json
import re
from dataclasses import replace
from inspect import getsource
from pathlib import Path
from weakref import WeakSet

import pytest

from raftsim import __version__
from raftsim.bughunt.explore import cluster_states, invariants
from raftsim.bughunt.explore.dead_ends import GOAL_LABELS, GOALS
from raftsim.bughunt.explore.invariants import History
from raftsim.bughunt.explore.server_transitions import Membership, ServerSummary, Step
from raftsim.bughunt.swarm import final_repair
from raftsim.bughunt.swarm.swarm_run import run_traced
from raftsim.check import UNKNOWN, CheckResult, Operation
from raftsim.check.all_checkers import INVARIANTS, Checkers
from raftsim.check.client_history import client_guarantees
from raftsim.check.client_history.client_guarantees import HISTORY_RULES
from raftsim.check.expected_state import Limits
from raftsim.cli.main import main
from raftsim.grader.invariants.rules import (
    CATCH_UP,
    CHANGES_COMPLETE,
    DESCRIPTIONS,
    LAB_CHECKS,
    RULES,
    SERVICE,
    TRANSFERS_COMPLETE,
)
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.run import Options
from raftsim.grader.simulating.state_monitor import StateMonitor
from raftsim.server.requests import REFUSED, Outcome
from raftsim.sim.clients import Clients
from raftsim.sim.simulation import Simulation
from raftsim.testing import simulate
from raftsim.trace.events import APPLY
from raftsim.trace.file import Header, TraceWriter
from tests.check.story import BREAKING, Story, command
from tests.check.test_all_checkers import MODULES
from tests.check.test_logs import commit_index_falls, term_falls
from tests.check.test_queues import leader_takes_more_when_some_is_committed
from tests.grader.injected_bugs import MY_RAFT

pytestmark = pytest.mark.integration


UNCOMMITTED_BYTES, REQUESTS = 10, 2  # the limits in the traces of tests/check
USER_RAFT = str(MY_RAFT)  # exposes all the state that the checkers need
QUIET = "name: quiet\nsteps:\n  - until: {leader: one}\n    within: 5s\n  - put: 1\n"
CLIENTS = QUIET + "  - run: 200ms\nclients: [{name: app, count: 1}]\nexpect: [{exactly_once: true}, {acked: present}]\n"
READS = QUIET + "  - put: x=old\n  - get: x=old\n  - put: x=new\n  - get: x=new\n"
BUSY = """name: busy
cluster: {snapshot: {threshold: 10, trailing: 2}}
steps:
  - until: {leader: one}
  - put: 30
  - put: x=1
  - get: x=1
  - transfer: follower:1
  - until: {leader: one, converged: true}
  - crash: follower:1
    as: down
  - restart: down
  - join: 1
  - put: 3
  - until: {converged: true}
"""


def applies_2_first(story: Story) -> None:
    story.tell("n1", APPLY, (2, command(1)))


assert MODULES  # their import registers the traces
TRACES = {"apply order": applies_2_first, "terms rise": term_falls}
TRACES |= {invariant: build_trace for build_trace, invariant in reversed(BREAKING.items())}
TRACES["ordering"] = commit_index_falls  # the first one also violates "terms rise"
SERVER_INVARIANTS = [rule.name for rule in INVARIANTS]
GRADER_INVARIANTS = [rule.invariant.name for rule in RULES]
# For each `explore` invariant: the history, the logs of two servers, the commit index of the first, and its step.
# Any further item has other fields of the first server.
BOTH, OTHER = (Membership(1, frozenset(voters), frozenset(voters)) for voters in ({0, 1}, {1}))
STATES = {
    "no exception": (History(), (1,), (1,), 1, {"error": "KeyError"}),
    "ordering": (History(), (1,), (1,), 0, {}),
    "election safety": (History(leaders=((2, 1),)), (1,), (1,), 1, {"became_leader": True}),
    "leader completeness": (History((), (1, 1), (1, 1)), (1,), (1, 1), 1, {"became_leader": True}),
    "commit of the own term": (History(), (1,), (1,), 1, {"committed": 1}),
    "commit on a quorum": (History(), (1, 2), (1,), 2, {"committed": 2}),
    "state machine safety": (History((), (1,), (1,)), (2,), (1,), 1, {}),
    "log matching": (History(), (1, 2), (2, 2), 1, {}),
    "configuration safety": (History(), (1,), (1,), 1, {}, {"in_use": OTHER}),
    "voters only": (
        History(),
        (1,),
        (1,),
        1,
        {},
        {"term": 3, "role": "candidate", "configs": (OTHER,), "in_use": OTHER},
    ),
}
# Whether a step could have broken the rule: by the history before it, the new states, the step, and the old state.
COULD_VIOLATE = {
    "no exception": lambda *_: True,
    "ordering": lambda _, __, ___, old: old.commit > 1,
    "election safety": lambda history, _, step, __: step.became_leader and history.leaders,
    "leader completeness": lambda history, _, step, __: step.became_leader and len(history.committed) > 1,
    "commit of the own term": lambda _, __, step, ___: step.committed,
    "commit on a quorum": lambda _, __, step, ___: step.committed,
    "state machine safety": lambda _, views, __, ___: all(view.commit > 1 for view in views),
    "log matching": lambda _, views, __, ___: len({view.log for view in views}) > 1,
    "configuration safety": lambda _, views, __, ___: any(len(view.configs) > 1 for view in views),
    "voters only": lambda _, views, __, old: len(old.configs) > 1 and all(view.role != "leader" for view in views),
}


def history(*operations):
    """Build operations on one key from (client, function, value, index). They're sequential unless times follow."""
    return [
        Operation(client, function, "planted", *((None, value) if function == "get" else (value, None)), *times, index)
        for place, (client, function, value, index, *given) in enumerate(operations)
        for times in [[time / 1e6 for time in given or (2 * place, 2 * place + 1)]]
    ]


OLD, NEW, GONE = ("a", "put", "old", 901), ("a", "put", "new", 902), ("a", "delete", None, 909, 98, 99)
SLOW_NEW = (*NEW, 2, 90)  # lasts as long as all reads
# For each client guarantee: a history that breaks it, and the same with correct responses.
HISTORIES = {
    "linearizability": [  # the other rules know only values that are written once
        history(*[(*put[:3], 0) for put in (OLD, OLD, NEW)], ("b", "get", value, 0), GONE) for value in ("old", "new")
    ],
    "no phantoms": [history(OLD, ("b", "get", value, 0), GONE) for value in ("never", "old")],
    "read your writes": [history(OLD, NEW, ("a", "get", value, 0), GONE) for value in ("old", "new")],
    "monotonic reads": [
        history(OLD, SLOW_NEW, ("b", "get", "new", 0), ("b", "get", value, 0), GONE) for value in ("old", "new")
    ],
    "fresh reads": [history(OLD, NEW, ("b", "get", value, 0), GONE) for value in ("old", "new")],
    "durability": [history(OLD), history(OLD, GONE)],  # no server has the key
    "exactly once": [history(OLD, ("b", "get", "old", index), GONE) for index in (902, 901)],
}
# The same for the trace of READS, which names no clients: the wrong answer to its last read, by the two right ones.
ANSWERS = dict.fromkeys(("linearizability", "read your writes", "monotonic reads", "fresh reads"), lambda old, _: old)
ANSWERS["no phantoms"] = lambda _, new: new | {"Items": {"value": "never"}, "ModifyIndex": 99}
ANSWERS["durability"] = lambda *_: None
ANSWERS["exactly once"] = lambda old, new: new | {"Items": old["Items"]}
IN_SCENARIOS = {"durability": "acknowledged", "exactly once": "exactly once"}  # the others break "linearizability"

# For each command: its server invariants, its arguments, and its exit codes for a broken and a correct run. `shrink`
# succeeds if it has a failure to shrink.
COMMANDS = {
    "run": (SERVER_INVARIANTS, ["run", "run.yaml", "-seed=1", "-json"], 1, 0),
    "sweep": (SERVER_INVARIANTS, ["sweep", "run.yaml", "-seeds=1..1", "-j=1"], 1, 0),
    "swarm": ([], ["sweep", "swarm", "-seeds=1..1", "-storm=1s", "-j=1"], 1, 0),  # has its own check of histories
    "judge": (SERVER_INVARIANTS, ["judge", "trace.jsonl"], 1, 0),
    "judge-test": (GRADER_INVARIANTS, ["judge", "trace.jsonl"], 1, 0),  # a trace of `raftsim test`
    "shrink": (SERVER_INVARIANTS, ["shrink", "run.yaml", "-seed=1"], 0, 3),
    "test": (GRADER_INVARIANTS, ["test", USER_RAFT, "-seeds=1", "-only=snapshots", "-servers=5", "-j=1"], 1, 0),
    "explore": (STATES, ["explore", "-nodes=2", "-terms=2", "-entries=0", "-changes=1"], 1, 0),
}


def rows(pairs):
    return [pytest.param(*pair, id="-".join(pair)) for pair in pairs]


INVARIANT_ROWS = rows((name, rule) for name, (rules, *_) in COMMANDS.items() for rule in rules)
HISTORY_ROWS = rows(
    (name, rule) for name in COMMANDS for rule in HISTORY_RULES if name not in ("explore", "judge", "judge-test")
)


@pytest.fixture(autouse=True)
def _working_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    (tmp_path / "quiet.yaml").write_text(QUIET)
    (tmp_path / "run.yaml").write_text(QUIET)
    UserRaft(USER_RAFT, Options()).load()  # run the trial simulations before any violation is injected


def inject_events(events, patch):
    """Make every simulation start with these events."""
    start, begun = Simulation.start, WeakSet()

    def begin(simulation, name):
        if simulation not in begun:
            begun.add(simulation)
            for event in events:
                for listener in simulation.listeners[event.kind]:
                    listener(event)
        start(simulation, name)

    patch.setattr(Simulation, "start", begin)
    patch.setattr(StateMonitor, "message_name", lambda *_: "")  # injected messages have no payload to read it from
    patch.setattr("raftsim.sim.world.Limits", lambda *_: Limits(UNCOMMITTED_BYTES, pending_requests=REQUESTS))


def inject_state(state, patch):
    """Make every exploration check this state."""
    history, log, other, commit, step, *fields = state
    first = replace(ServerSummary(2, "leader", log, commit, (BOTH,), BOTH), **dict(*fields))
    views = [first, ServerSummary(2, "follower", other, 0, (BOTH,), BOTH)]
    old = replace(first, term=2, role="leader", commit=1)
    verdict = invariants.check_invariants(history, views, 0, Step(0, (), **step), old)
    patch.setattr(cluster_states, "check_invariants", lambda *_: verdict)


def write_trace(events, *, of_user):
    ids = {name: name for name in ("n1", "n2", "n3")}
    kind = {"rules": GRADER_INVARIANTS} if of_user else {"uncommitted_bytes": UNCOMMITTED_BYTES}
    with TraceWriter("trace.jsonl", Header("quiet.yaml", "", 1, ids, __version__, **kind)) as trace:
        for event in events:
            trace(event)
        trace.end("pass", "")


def assert_verdict(name, capsys, options="", *, broken, rule=""):
    """Run the command, and check its exit code and the invariant that it reports."""
    _, arguments, *codes = COMMANDS[name]
    code = main([*arguments, *options.split()])
    output = "".join(capsys.readouterr())
    assert (code, rule in output) == (codes[not broken], True), output


@pytest.mark.parametrize(("name", "rule"), INVARIANT_ROWS)
def test_invariant_violation_is_detected(name, rule, monkeypatch, capsys):
    if name == "explore":
        inject_state(STATES[rule], monkeypatch)
    else:
        story = Story()
        TRACES[rule](story)
        events = [replace(event, time=0.0) for event in story.events]
        write_trace(events, of_user=name == "judge-test")
        inject_events(events, monkeypatch)
    assert_verdict(name, capsys, broken=True, rule=rule)


def test_command_size_is_measured_in_bytes_not_hex_digits(capsys):
    story = Story()
    leader_takes_more_when_some_is_committed(story)
    write_trace(story.events, of_user=False)
    assert_verdict("judge", capsys, broken=False)


@pytest.mark.parametrize("name", [name for name, (rules, *_) in COMMANDS.items() if rules])
def test_correct_run_passes_and_exercises_every_invariant(name, monkeypatch, capsys):
    Path("run.yaml").write_text(BUSY)
    if name.startswith("judge"):
        writer = ["run", "run.yaml"] if name == "judge" else ["test", USER_RAFT, "-only=snapshots"]
        assert main([*writer, "-seed=1", "-trace=trace.jsonl"]) == 0
    checked, observe, check = set(), Checkers.observe, invariants.check_invariants

    def observe_and_note(self, event):
        observe(self, event)
        checked.update(self.first_checked)

    def check_and_note(history, views, place, step, old):
        checked.update(rule for rule in STATES if COULD_VIOLATE[rule](history, views, step, old))
        return check(history, views, place, step, old)

    monkeypatch.setattr(Checkers, "observe", observe_and_note)
    monkeypatch.setattr(cluster_states, "check_invariants", check_and_note)
    assert_verdict(name, capsys, broken=False)
    assert {*COMMANDS[name][0]} - checked == set()


@pytest.mark.parametrize("broken", [True, False], ids=["broken", "correct"])
@pytest.mark.parametrize(("name", "rule"), HISTORY_ROWS)
@pytest.mark.sampled(3)
def test_client_history_is_checked(name, rule, broken, monkeypatch, capsys):
    Path("run.yaml").write_text(CLIENTS)
    real = Clients.history
    injected = HISTORIES[rule][not broken]
    monkeypatch.setattr(Clients, "history", lambda clients: injected * is_first(clients) + real(clients))
    named = rule if name in ("swarm", "test") else IN_SCENARIOS.get(rule, "linearizability")
    assert_verdict(name, capsys, broken=broken, rule=named * broken)


def is_first(clients):
    """Return whether these clients started the run. A scenario starts others after a check that stops them."""
    return vars(clients.world).setdefault("first_clients", clients) is clients


@pytest.mark.parametrize("broken", [True, False], ids=["broken", "correct"])
@pytest.mark.parametrize("rule", HISTORY_RULES)
def test_history_in_trace_is_checked(rule, broken, capsys):
    Path("run.yaml").write_text(READS)
    assert main(["run", "run.yaml", "-seed=1", "-trace=trace.jsonl"]) == 0
    lines = [json.loads(line) for line in Path("trace.jsonl").read_text().splitlines()]
    answers = [line["fields"][1]["value"] for line in lines if line.get("kind") == "outcome"]
    reads = [answer for answer in answers if isinstance(answer, dict) and "result" not in answer]
    old, *_, new = [read for read in reads if read["variable"]["Path"] == "x"]
    if broken:
        new["variable"] = ANSWERS[rule](old["variable"], new["variable"])
    Path("trace.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    assert_verdict("judge", capsys, broken=broken, rule="Not linearizable" if broken else "Linearizable")


def test_history_in_grader_trace_is_checked(capsys):
    record_grader_run()
    assert_verdict("judge-test", capsys, broken=False, rule="Linearizable")
    text = Path("trace.jsonl").read_text()
    Path("trace.jsonl").write_text(
        re.sub(r'"ModifyIndex":\d+,"Items":\{"value":"', r'"ModifyIndex":99,"Items":{"value":"no', text)
    )
    assert_verdict("judge-test", capsys, broken=True, rule="Not linearizable")


@pytest.mark.parametrize(
    ("name", "module"),
    [
        ("run", "check"),
        ("sweep", "check"),
        ("swarm", "bughunt.swarm.swarm_run"),
        ("judge", "report.requests"),
        ("test", "grader.simulating.run"),
    ],
)
def test_undecided_history_is_not_reported_as_linearizable(name, module, monkeypatch, capsys):
    """`test` writes each value once, so its check never has to give up. It only omits the invariant from its list."""
    Path("run.yaml").write_text(CLIENTS)
    assert name != "judge" or main(["run", "run.yaml", "-seed=1", "-trace=trace.jsonl"]) == 0
    monkeypatch.setattr(f"raftsim.{module}.linearizable", lambda history, _: CheckResult(UNKNOWN, len(history)))
    code = main(COMMANDS[name][1] + ["-json"] * (name == "test"))
    if name == "test":
        assert {SERVICE, "linearizability"} & {*json.loads(capsys.readouterr().out)["checked"]} == {SERVICE}
    else:
        assert code == 3


@pytest.mark.parametrize("broken", [True, False], ids=["broken", "correct"])
@pytest.mark.parametrize("name", ["run", "sweep", "shrink"])
def test_scenario_fails_when_wait_times_out(name, broken, monkeypatch, capsys):
    """Liveness. In the broken run the servers get no messages, although no step has cut a link."""
    if broken:
        monkeypatch.setattr("raftsim.sim.network.Network.send", lambda *_: None)
    assert_verdict(name, capsys, broken=broken, rule="leader" * broken)


@pytest.mark.parametrize("broken", [True, False], ids=["broken", "correct"])
@pytest.mark.parametrize("goal", GOALS, ids=lambda goal: goal.name)
def test_dead_end_fails(goal, broken, monkeypatch, capsys):
    """In the broken run no state reaches the goal. The correct run also visits states that haven't reached it."""
    answers = set()

    def holds(views):
        answers.add(goal.holds(views))
        return goal.holds(views) and not broken

    goals = [replace(one, holds=holds) if one is goal else one for one in GOALS]
    monkeypatch.setattr("raftsim.bughunt.explore.dead_ends.GOALS", goals)
    assert_verdict(
        "explore", capsys, "-terms=1 -entries=0 -reachable", broken=broken, rule=GOAL_LABELS[goal.name] * broken
    )
    assert answers == {True, False}


def test_rejecting_every_request_violates_service(capsys):
    Path("idle.py").write_text(f"{MY_RAFT.read_text()}\n\nRaft.request = lambda *_: False\n")
    assert main(["test", "idle.py", "-seeds=1"]) == 1
    assert f"({SERVICE})" in capsys.readouterr().out
    assert main(["test", USER_RAFT, "-seeds=1", "-json"]) == 0
    assert {SERVICE, "linearizability"} <= {*json.loads(capsys.readouterr().out)["checked"]}


def crash_all(world, *_):
    for name in list(world.alive):
        world.crash(name)


# For each of the swarm's final checks: a function that it calls, and a replacement that makes it fail.
FINAL_CHECKS = {
    "convergence": ("raftsim.bughunt.swarm.final_repair.clear_faults", crash_all),
    "service": ("raftsim.sim.world.World.request", lambda *_: Outcome(REFUSED)),
    "durability": ("raftsim.check.commitment.Durability.lost", lambda *_: [b"a write"]),
}


@pytest.mark.parametrize("rule", re.findall(r'^\w+: Final = "(.+)"', getsource(final_repair), re.MULTILINE))
def test_swarm_that_does_not_recover_fails(rule, monkeypatch, capsys):
    """Every swarm run ends with these checks."""
    monkeypatch.setattr(*FINAL_CHECKS[rule])
    assert_verdict("swarm", capsys, broken=True, rule=rule)


def test_every_client_guarantee_is_listed():
    names = re.findall(r'^\w+: Final = "(.+)"', getsource(client_guarantees), re.MULTILINE)
    assert {*names} == HISTORY_RULES.keys()
    optional = {
        "configuration safety",
        CHANGES_COMPLETE,
        TRANSFERS_COMPLETE,
    }  # tests/grader/simulating/test_features.py has these
    optional |= {"applied configuration safety"}  # tests/grader/invariants/test_applied_membership.py
    optional |= {"commit index rises", "match index rises"}  # tests/grader/simulating/test_monotonic_indexes.py
    optional |= {"stable leadership"}  # tests/grader/simulating/test_historical_bugs.py
    assert DESCRIPTIONS.keys() == {*GRADER_INVARIANTS, *HISTORY_RULES, SERVICE, CATCH_UP, LAB_CHECKS, *optional}


def test_every_explore_invariant_has_a_row():
    assert {*re.findall(r'Violation\(\s*"(.+?)"', getsource(invariants))} == STATES.keys()


# Traces of every kind are checked to the end.


def record_recovery():
    main(["run", "outage-recovery", "-seed=1", "-trace=trace.jsonl"])


def record_program():
    async def restarts_the_leader(cluster):
        killed = cluster.kill("leader")
        await cluster.wait_for_leader(other_than=killed)
        cluster.restart(killed)
        await asyncio.sleep(2)

    simulate(restarts_the_leader, seed=1, trace="trace.jsonl")


def record_swarm():
    run_traced(1, 2.0, "trace.jsonl")


def record_grader_run():
    main(["test", USER_RAFT, "-seed=1", "-trace=trace.jsonl"])


@pytest.mark.parametrize("write", [record_recovery, record_program, record_swarm, record_grader_run])
def test_trace_is_checked_to_the_end(write, tmp_path, capsys):
    write()
    trace = tmp_path / "trace.jsonl"
    *lines, ending = trace.read_text().splitlines()
    capsys.readouterr()
    main(["judge", "trace.jsonl", "-json"])
    rules = json.loads(capsys.readouterr().out)["rules"]
    assert (rules["broken"], rules["unchecked"]) == (None, "")
    judged = json.loads(ending)["judged"].keys() & {*SERVER_INVARIANTS}
    assert judged <= {*rules["held"]}
    last = json.loads(lines[-1])
    for name in ("n1", "n2"):
        role = {"type": "RoleChanged", "role": "leader", "term": 99, "leader": name}
        last |= {"seq": last["seq"] + 1, "node": name, "kind": "role", "cause": None, "fields": role}
        lines.append(json.dumps(last))
    end = json.loads(ending) | {"events": last["seq"]}
    trace.write_text("\n".join([*lines, json.dumps(end)]) + "\n")
    assert main(["judge", "trace.jsonl"]) == 1


@pytest.mark.parametrize("hidden", ["self.log", "commitIndex", "self.role", "currentTerm"])
def test_invariants_on_hidden_state_are_unchecked(hidden, tmp_path, capsys):
    (tmp_path / "shy.py").write_text(MY_RAFT.read_text().replace(hidden, f"{hidden}_unknown"))
    assert main(["test", "shy.py", "-seed=1", "-trace=trace.jsonl"]) == 0
    assert "not checked" in capsys.readouterr().out.lower()
    assert main(["judge", "trace.jsonl"]) == 3
    output = capsys.readouterr().out
    names = output.splitlines()[-1]
    assert ("log matching" in names, "state machine safety" in names) == (True, False)
    remove_from_header("rules")
    assert (main(["judge", "trace.jsonl"]), capsys.readouterr().out) == (3, output)


def remove_from_header(key):
    """Make the trace look like an earlier release's."""
    first, rest = Path("trace.jsonl").read_text().split("\n", 1)
    header = json.loads(first)
    del header[key]
    Path("trace.jsonl").write_text(f"{json.dumps(header)}\n{rest}")


@pytest.mark.parametrize(
    ("write", "key", "unchecked"),
    [(record_grader_run, "rules", []), (record_swarm, "uncommitted_bytes", ["bounded queues"])],
)
def test_older_trace_is_checked_where_possible(write, key, unchecked, capsys):
    write()
    remove_from_header(key)
    capsys.readouterr()
    assert main(["judge", "trace.jsonl", "-json"]) == (3 if unchecked else 0)
    assert json.loads(capsys.readouterr().out)["rules"]["unchecked_rules"] == unchecked


def rewritten(path, keeps, **header):
    """Run a scenario, and keep only some events of its trace."""
    assert main(["run", "quiet.yaml", "-seed=1", f"-trace={path}"]) == 0
    first, *events, last = map(json.loads, path.read_text().splitlines())
    events = [event | {"seq": seq, "cause": None} for seq, event in enumerate(filter(keeps, events), 1)]
    lines = [first | header, *events, last | {"events": len(events), "judged": {}}]
    path.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return str(path)


def test_trace_without_messages_passes(tmp_path, capsys):
    another = {"file": "", "scenario": "", "version": ""}
    trace = rewritten(tmp_path / "t.jsonl", lambda event: event["kind"] not in ("send", "deliver"), **another)
    assert main(["judge", trace]) == 0, capsys.readouterr().out


def test_unchecked_invariants_are_listed(tmp_path, capsys):
    """Real servers have no scenario, and busy ones skip messages: here all that n1 receives."""
    skipped = {("deliver", "n1")}
    trace = rewritten(tmp_path / "t.jsonl", lambda one: (one["kind"], one["node"]) not in skipped, file="", scenario="")
    capsys.readouterr()
    assert main(["judge", trace]) == 3
    names = capsys.readouterr().out.splitlines()[-1]
    assert ("commit quorum" in names, "election safety" in names) == (True, False)
