"""An implementation that declares optional features passes if it's correct, and each of its bugs is found."""

import json
import shlex
import sys
from collections import defaultdict
from itertools import count, pairwise
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.grader.loading.feature_declaration import declaration_of
from raftsim.grader.loading.implementation import BadImplementation, implementation
from raftsim.grader.simulating.faults import Plan, PlannedFault
from raftsim.grader.simulating.features.operations import PATTERNS
from raftsim.grader.simulating.run import REPLICATION, Options, Run
from raftsim.grader.simulating.trial_runs import load_and_probe
from tests.grader import full_raft, my_raft
from tests.grader.feature_bugs import BUGS, FULL_RAFT, VARIANTS, modified_source
from tests.prerequisites import not_applicable

NEW_INVARIANTS = {"configuration safety", "fresh reads", "changes complete", "transfers complete"}


def declaring(base, **features):
    return type("Raft", (base,), {"raftsim_features": features})


def load(path):
    return load_and_probe(str(path), False, ())  # noqa: FBT003


@pytest.fixture
def in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))


def test_correct_implementation_exercises_feature_invariants() -> None:
    ending = Run(implementation(full_raft.Raft), 0, Options(3)).simulate()
    assert ending.violation is None
    assert ending.exercised >= NEW_INVARIANTS


@pytest.mark.integration
@pytest.mark.parametrize("variant", VARIANTS)
def test_correct_implementation_passes(variant, tmp_path) -> None:
    file = tmp_path / "raft.py"
    file.write_text(modified_source(variant))
    for seed in range(3):
        assert Run(load(file), seed, Options((3, 1, 5)[seed])).simulate().violation is None, seed


# One bug for each invariant that no other test here violates
SAMPLE_BUGS = {
    "a quorum is counted in the old configuration",
    "a joint configuration never ends",
    "a non-voter campaigns",
    "a non-voter gets no entries",
    "a read skips the quorum check",
}


@pytest.mark.integration
@pytest.mark.parametrize(
    "bug", [bug if bug in SAMPLE_BUGS else pytest.param(bug, marks=pytest.mark.soak) for bug in BUGS]
)
def test_bug_is_found(bug, tmp_path) -> None:
    file = tmp_path / "raft.py"
    file.write_text(modified_source(bug))
    violations = (Run(load(file), seed, Options(3)).simulate().violation for seed in range(200))
    assert BUGS[bug][0] in (violation.invariant for violation in violations if violation)


def test_every_bug_applies_to_the_sample() -> None:
    assert all(modified_source(bug) for bug in BUGS)


@pytest.mark.parametrize(
    "bug",
    [
        "a failed transfer blocks commands forever",
        "a transfer does nothing",
        "a removal is ignored",
        "a demotion is ignored",
        "a promotion is ignored",
        "a removal only demotes",
        "a change of several voters returns to the old ones",
    ],
)
def test_bug_is_found_without_faults(bug) -> None:
    module: dict = {}
    exec(modified_source(bug), module)
    violation = Run(implementation(module["Raft"]), 0, Options(3), Plan(())).simulate().violation
    assert violation is not None
    assert violation.invariant == BUGS[bug][0]


def test_unanswered_read_is_not_blamed_on_a_command() -> None:
    class Raft(my_raft.Raft):
        raftsim_features = {"reads": True}  # noqa: RUF012

        def read(self, _):
            pass

    violation = Run(implementation(Raft), 0, Options(3), Plan(())).simulate().violation
    assert violation is not None
    assert "didn't answer a read" in violation.sentence


@pytest.mark.integration
@pytest.mark.usefixtures("in_tmp_path")
def test_failure_is_shrunk_reported_and_replayed(capsys) -> None:
    Path("no_joint.py").write_text(modified_source("several voters change without joint consensus"))
    assert main(["test", "no_joint.py", "-servers=3", "-j=1", "-json", "-trace=run.jsonl"]) == 1
    failure = json.loads(capsys.readouterr().out)["failure"]
    assert failure["rule"] == "configuration safety"
    assert failure["settings"].keys() == {"batch", "heartbeat", "always_joint"}
    steps = [fault["text"] for fault in failure["faults"]]
    assert any("is asked to change the membership" in step for step in steps)
    assert " in save, called from " in failure["place"]
    assert not any("transfer" in step or "read" in step for step in steps)
    page = Path(f"tests/no_joint-{failure['seed']}.html").read_text()
    assert "Settings: batch=" in page
    assert "is asked to change the membership" in page

    assert main(shlex.split(failure["replay"])[1:]) == 1
    output = capsys.readouterr().out
    assert failure["text"] in output
    assert f"Settings: batch={failure['settings']['batch']}, " in output

    assert main(["judge", "run.jsonl"]) == 1
    assert failure["text"] in capsys.readouterr().out


@pytest.mark.integration
@pytest.mark.usefixtures("in_tmp_path")
@pytest.mark.parametrize(("source", "seed"), [(my_raft.__file__, 5), (str(FULL_RAFT), 2)], ids=["basic", "full"])
def test_trace_of_passing_run_also_passes(source, seed) -> None:
    assert main(["test", source, f"-seed={seed}", "-trace=run.jsonl"]) == 0
    records = map(json.loads, Path("run.jsonl").read_text().splitlines())
    assert {record["cause"] for record in records if record.get("kind") == "request"} == {None}  # nothing is relayed
    assert main(["judge", "run.jsonl"]) == 0


@pytest.mark.integration
@pytest.mark.usefixtures("in_tmp_path")
@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ([my_raft.__file__], "membership changes, leadership transfers, reads that bypass the log, frozen machines ("),
        ([str(FULL_RAFT), "-only=replication"], "reads that bypass the log (run without -only to test them)"),
        ([str(FULL_RAFT)], "duplicated messages"),
    ],
)
def test_pass_lists_the_untested_features(arguments, expected, capsys) -> None:
    assert main(["test", *arguments, "-seeds=1"]) == 0
    assert expected in capsys.readouterr().out


@pytest.mark.integration
@pytest.mark.skipif(sys.platform == "win32", reason=not_applicable("programs need Unix"))
def test_program_declares_features(capsys) -> None:
    command = shlex.join([sys.executable, str(FULL_RAFT.with_name("full_raft_program.py"))])
    assert main(["test", f"-exec={command}", "-seeds=1", "-j=1", "-json"]) == 0
    assert {"commit quorum", *NEW_INVARIANTS} <= set(json.loads(capsys.readouterr().out)["checked"])


def events_of(raft_class, only="", plan=None):
    events: list = []
    Run(implementation(raft_class), 1, Options(3, only), plan, observers=[events.append]).simulate()
    return events


def test_disabled_features_have_no_effect() -> None:
    class Raft(my_raft.Raft):
        raftsim_features = {"reads": False, "settings": {"unused": [1, 2]}}  # noqa: RUF012
        features = settings = "the implementation's own"

    assert events_of(Raft) == events_of(my_raft.Raft)


def test_catch_all_attribute_is_not_a_declaration() -> None:
    class Raft(my_raft.Raft):
        def __getattr__(self, _):
            return None

    assert not implementation(Raft).declaration.features


def test_disconnected_is_only_called_if_it_is_a_method() -> None:
    class Raft(my_raft.Raft):
        raftsim_features = {"connections": True}  # noqa: RUF012
        disconnected = False

    assert Run(implementation(Raft), 1, Options(3), Plan((), loss=0.05)).simulate().violation is None


def test_only_flag_omits_feature_operations() -> None:
    events = events_of(full_raft.Raft, REPLICATION)
    assert {event.node for event in events} == {"", "n1", "n2", "n3"}
    assert not {"change", "transfer", "reads"} & {event.subject[0] for event in events if event.kind == "fault"}


def test_frozen_machine_is_paused_and_isolated() -> None:
    freeze = PlannedFault(PATTERNS["freezes"][0], 5.0, 3.0, "n2", "n1", at_leader=False, fraction=0.5)
    events = events_of(declaring(my_raft.Raft, freezes=True), plan=Plan((freeze,)))
    start, end = (event.time for event in events if event.kind in ("pause", "resume"))
    assert {event.kind for event in events if event.node == "n2" and start < event.time < end} == {"drop"}


def test_connection_delivers_a_prefix_and_can_be_overtaken() -> None:
    sent = defaultdict(count)
    received = defaultdict(list)  # link -> (connection, position in the link's messages)
    disconnections = []

    class Raft(my_raft.Raft):
        raftsim_features = {"connections": True}  # noqa: RUF012

        def send(self, peer, kind, **fields):
            super().send(peer, kind, position=next(sent[self.node.id, peer]), **fields)

        def receive(self, sender, message):
            received[sender, self.node.id].append((self.node.connection, message["position"]))
            super().receive(sender, message)

        def disconnected(self, peer):
            disconnections.append(peer)

    stalls = tuple(
        PlannedFault(PATTERNS["connections"][0], at, 3.0, "n1", "n2", at_leader=True, fraction=0.3)
        for at in (3.0, 9.0, 15.0)
    )
    events_of(Raft, plan=Plan(stalls, loss=0.05, late=1.0))
    for messages in received.values():
        for earlier, later in pairwise(sorted(messages, key=lambda message: message[0])):
            assert later[1] == earlier[1] + 1 if later[0] == earlier[0] else later[1] > earlier[1]
    assert any(messages != sorted(messages) for messages in received.values())
    assert sum(map(len, received.values())) < sum(map(next, sent.values()))
    assert disconnections


def test_settings_at_their_defaults_are_not_described() -> None:
    declaration = declaration_of(declaring(object, settings=dict.fromkeys("abc", (1,)), defaults={"a": 1, "b": 2}))
    assert declaration.describe_changes(declaration.draw_settings(0)) == "b=1 (default 2), c=1"
    assert declaration.describe_changes(declaration.draw_settings(0, at_default=["b"])) == "c=1"


def test_settings_cover_their_ranges_deterministically() -> None:
    settings = {"size": {"min": 1, "max": 3}, "time": {"min": 0.12345, "max": 0.12399}, "mode": ["a", None]}
    declaration = declaration_of(declaring(object, settings=settings))
    draws = [declaration.draw_settings(seed) for seed in range(30)]
    assert {draw["size"] for draw in draws} == {1, 2, 3}
    assert {draw["mode"] for draw in draws} == {"a", None}
    assert all(0.12345 <= draw["time"] <= 0.12399 for draw in draws)
    assert draws[7] == declaration.draw_settings(7)


@pytest.mark.parametrize(
    ("features", "message"),
    [
        ({"read": True}, "unknown feature 'read'"),
        ({"freezes": "yes"}, "must be true or false"),
        ({"joint": True}, "requires 'membership'"),
        ({"reads": True}, "requires a read method"),
        ({"defaults": [1]}, "must map the names"),
        ({"defaults": {"size": 1}}, "'size' has a default"),
        ({"settings": {"size": [1]}, "defaults": {"size": []}}, "the default of 'size' must be"),
        ({"settings": [1]}, "must map names"),
        ({"settings": {"size": []}}, "the setting 'size' must be"),
        ({"settings": {"size": {"min": 2, "max": 1}}}, "the setting 'size' must be"),
        ({"settings": {"size": {"min": 0.5, "max": 10**400}}}, "the setting 'size' must be"),
    ],
)
def test_invalid_declaration_is_explained(features, message) -> None:
    with pytest.raises(BadImplementation, match=message):
        implementation(declaring(my_raft.Raft, **features))


@pytest.mark.usefixtures("in_tmp_path")
def test_membership_needs_the_log(capsys) -> None:
    Path("no_log.py").write_text(FULL_RAFT.read_text().replace("self.log", "self.journal"))
    assert main(["test", "no_log.py"]) == 2
    assert "log attribute" in capsys.readouterr().err
