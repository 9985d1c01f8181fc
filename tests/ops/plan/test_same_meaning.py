"""A step or a name means the same in a model, in its steps, and in -do."""

import pytest

from raftsim.base.errors import Failure
from raftsim.ops.plan.assessment import assess
from raftsim.ops.plan.outcomes import AT_RISK
from raftsim.ops.plan.plan import format_step
from raftsim.ops.plan.read_plan import read_plan
from raftsim.scenario.language.operator_shorthand import FILE_SHORTHAND, UNSUPPORTED, WORDS
from raftsim.scenario.language.read_steps import ATTEMPT_VERBS, VERBS
from raftsim.scenario.language.synonyms import SYNONYMS
from tests.cli.terminal import run

MODEL = """\
name: harbor
cluster:
  raft_protocol: 3
  leader: a
  nodes: [{id: a, zone: useast1a}, {id: b, zone: us-east-1b}, {id: c, zone: far, product_zone: australia-southeast1-c}]
"""
HOLD = "hold {from: a, to: b} as held", "{hold: {from: a, to: b}, as: held}"
EXPANDED = [  # -do, the file's steps, and the plan
    ("restart b", "restart: b", "stop b; start b"),
    ("restart b c", "restart: [b, c]", "stop b; start b; stop c; start c"),
    ("restart [b, c]", "restart: [b, c]", "stop b; start b; stop c; start c"),
    ("restart leader", "restart: leader", "stop leader; start restarted"),
    ("upgrade b leader", "upgrade: [b, leader]", "stop b; start b; stop leader; start restarted"),
    (
        "reboot zone far; restart b",
        "reboot: {zone: far}, restart: b",
        "stop {zone: far}; start restarted; stop b; start b",
    ),
    ("crash b; restart b", "crash: b, restart: b", "crash b; restart b"),
    ("crash b c; restart all", "crash: [b, c], restart: all", "crash b c; restart all"),
    ("crash follower; restart b", "crash: follower, restart: b", "crash follower; restart b"),
    ("crash b; reboot b", "crash: b, reboot: b", "crash b; start b"),
    ("crash b as x; restart x", "{crash: b, as: x}, restart: x", "crash b; restart x"),
    (
        "crash b as x; start x; restart b",
        "{crash: b, as: x}, start: x, restart: b",
        "crash b; start x; stop b; start b",
    ),
    (
        "crash leader as x; start x; restart b",
        "{crash: leader, as: x}, start: x, restart: b",
        "crash leader; start x; stop b; start b",
    ),
    (
        "crash any as x; crash any as x; start x; restart b",
        "{crash: any, as: x}, {crash: any, as: x}, start: x, restart: b",
        "crash any; crash any; start x; restart b",
    ),
    (
        "crash b; clear_faults; restart b",
        "crash: b, clear_faults: true, restart: b",
        "crash b; clear_faults true; stop b; start b",
    ),
    (
        "crash b; clear_faults except slow; restart b",
        "crash: b, calm: true, restart: b",
        "crash b; clear_faults {except: slow}; stop b; start b",
    ),
    ("repeat 2 steps [restart: b]", "{repeat: 2, steps: [restart: b]}", "stop b; start b; stop b; start b"),
    ("leave b", "leave: b", "leave b"),
    ("crash b; leave b", "crash: b, leave: b", "crash b; remove b"),
    ("add d; restart d", "add: d, restart: d", "add d; stop d; start d"),
    ("replace b with d", "{replace: b, with: d}", "add d zone us-east-1b; promote d; leave b"),
    (
        "crash b; replace b with d zone far",
        "crash: b, {replace: b, with: d, zone: far}",
        "crash b; remove b; add d zone far; promote d",
    ),
    (
        "add d zone far voter; replace d with e",
        "{add: d, zone: far, voter: true}, {replace: d, with: e}",
        "add d zone far voter; add e zone far; promote e; leave d",
    ),
]
SERVER_VERBS = [
    "isolate",
    "wipe",
    "stop",
    "start",
    "readdress",
    "remove",
    "transfer",
    "promote",
    "demote",
    "crash",
    "power_off",
    "pause",
    "resume",
]
REGULAR = [  # -do, and the file's steps
    *((f"{word} b", f"{word}: b") for word in (*VERBS, *SYNONYMS) if SYNONYMS.get(word, word) in SERVER_VERBS),
    *((f"{word} 1s", f"{word}: 1s") for word in ("run", "wait", "sleep")),
    *((f"{word} 2", f"{word}: 2") for word in ("put", "write", "join")),
    *((f"{word} hello", f"{word}: hello") for word in ("say", "ask", "note", "get", "read")),
    *((f"{word} leader one", f"{word}: {{leader: one}}") for word in ("until", "check", "wait")),
    *((f"{HOLD[0]}; {word} held", f"{HOLD[1]}, {word}: held") for word in ("deliver", "drop", "duplicate")),
    *(
        (f"{word} {value}", f"{word}: {value}")
        for word, value in [
            ("clock", "{node: b, rate: 1.01}"),
            ("slow", "{node: b, apply: 10ms}"),
            ("change", "{b: remove}"),
            ("peers_json", "{node: b, voters: [b]}"),
            ("peers-json", "{node: b, voters: [b]}"),
            ("operator", "{get: /v1/status/leader}"),
            ("link", "{from: a, to: b, loss: 5%}"),
            ("partition", "[[a], [b, c]]"),
            ("disk", "{node: b, read_only: true}"),
        ]
    ),
    ("pick follower as x; heal", "{pick: follower, as: x}, heal: all"),
    ("save old; restore old", "save: old, restore: old"),
]


@pytest.fixture
def plans(tmp_path):
    def read_both(do, steps, model=MODEL):
        path = tmp_path / "plan.yaml"
        path.write_text(f"{model}steps: [{steps}]\n")
        return read_plan(str(path), do), read_plan(str(path), "")

    return read_both


def test_every_word_is_compared():
    typed = {step.split()[0] for do, *_ in (*EXPANDED, *REGULAR) for step in do.split("; ")}
    rejected = {*ATTEMPT_VERBS, *UNSUPPORTED, "deploy", "exec", "intercept"}
    assert {*VERBS, *SYNONYMS, *WORDS, *FILE_SHORTHAND} - rejected <= typed


def test_plan_cannot_intercept_a_request(plans):
    with pytest.raises(Failure, match="a plan can't contain 'intercept'"):
        plans('intercept "DELETE /v1/operator/raft/peer" fault lose-request nth 2; remove b', "remove: b")


def test_deploy_is_rejected_as_a_step_but_allowed_as_a_name(plans):
    with pytest.raises(Failure, match="can't contain 'deploy'"):
        plans("deploy b", "stop: b")
    typed, from_file = plans("stop b as deploy; start deploy", "{stop: b, as: deploy}, start: deploy")
    assert typed == from_file


@pytest.mark.parametrize(("do", "steps", "expected"), EXPANDED, ids=[row[0] for row in EXPANDED])
def test_shorthand_gives_the_same_plan(plans, do, steps, expected):
    typed, from_file = plans(do, steps)
    assert typed == from_file  # The verdict depends on nothing else.
    assert "; ".join(map(format_step, typed.steps)) == expected


@pytest.mark.parametrize(("do", "steps"), REGULAR, ids=[row[0] for row in REGULAR])
@pytest.mark.sampled(3)
def test_regular_step_gives_the_same_plan(plans, do, steps):
    typed, from_file = plans(f"{do}; stop c", f"{steps}, stop: c")
    assert typed == from_file


def test_replace_keeps_the_zone_if_the_model_varies(plans):
    model = f"{MODEL}  heartbeat: $beat\nvary: {{beat: {{choose: [20ms, 30ms]}}}}\n"
    typed, from_file = plans("replace b with d", "{replace: b, with: d}", model)
    assert typed == from_file
    assert format_step(typed.steps[0]) == "add d zone us-east-1b"


@pytest.mark.parametrize("steps", ["restart: b", "crash: b, restart: b"])
def test_restart_in_a_file_is_possible(plans, steps):
    _, from_file = plans("stop b", steps)
    assert assess(from_file, seeds=range(1), workers=1, progress=lambda _: None).outcome == AT_RISK


@pytest.mark.parametrize(
    ("spelling", "zone"), [("us-east-1a", "useast1a"), ("US_East_1a", "useast1a"), ("australia-southeast1-c", "far")]
)
def test_another_spelling_is_the_same_zone(tmp_path, spelling, zone):
    path = tmp_path / "model.yaml"
    path.write_text(MODEL)
    result = run("plan", str(path), "-seeds=1", "-j=1", f"-do=replace b with d zone {spelling}")
    assert f"If all of zone {zone} fails" in result.out
    assert "new zone" not in result.err


def test_new_zone_gets_a_hint(tmp_path):
    path = tmp_path / "model.yaml"
    path.write_text(MODEL)
    hints = []
    read_plan(str(path), "add d zone us-east-la; add e zone useastla; add f zone useast1b", hints.append)
    assert hints == ["treating 'us-east-la' as a new zone. The model has 'useast1a', 'us-east-1b', and 'far'."]


@pytest.mark.parametrize(("do", "code"), [("restart n2", 1), ("restart b", 2)])
def test_unknown_key_gets_a_hint(tmp_path, do, code):
    path = tmp_path / "model.yaml"
    path.write_text(MODEL.replace("cluster", "kluster"))
    result = run("plan", str(path), "-seeds=1", "-j=1", f"-do={do}")
    assert result.code == code
    assert "Hint: ignoring the model's unknown key 'kluster'. Without a 'cluster' key" in result.err
    assert "kluster" not in result.out
