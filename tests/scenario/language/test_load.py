"""The scenario parser reports every error with its position and a helpful message."""

from dataclasses import fields, replace
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.faults.kinds.processes import Crash
from raftsim.raft.settings import Settings
from raftsim.scenario.language.load import MAX_BYTES, load, parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.read_scenario import KEYS
from raftsim.scenario.language.read_settings import EXCLUDED_FIELDS, SETTINGS
from raftsim.scenario.language.read_steps import VERBS
from raftsim.scenario.language.simulated_only import only_simulated
from raftsim.scenario.model.scenario_model import DEFAULT_WITHIN_S
from raftsim.scenario.steps.basic_actions import Put, Run, Until
from raftsim.scenario.steps.final_checks import Durable
from raftsim.server.faults.delays import Exponential, LongTail, Normal, Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.node_settings import NodeSettings

HEAD = "name: x\nsteps:\n"
CLIENTS = "name: x\nclients: [{name: app}]\nsteps:\n"
LINK = "(choose from: bandwidth, delay, duplicate, loss, queue_bytes, reorder)"
DISK = "(choose from: cut_power, fail, fill, lie, misdirect, read_only, repair, rot, slow, stall)"
KNOWN = f"(choose from: {', '.join(sorted(VERBS))})"
SERVERS = "(choose from: all, any, follower, follower:N, leader, majority, minority, n1, n2, n3)"

# file contents -> the position of each problem, and the part of its message that identifies it
BROKEN = {
    "": ["1:1: the file is empty"],
    "- a\n": [f"1:1: a scenario must be a mapping (valid keys: {', '.join(sorted(KEYS))}), got [a]"],
    "name: x\n": ["1:1: missing required key 'steps'"],
    "name: The X\nsteps:\n  - crash: n1\n": ['1:7: got "The X"'],
    "name: x\nname: y\nsteps: []\n": [
        "2:1: duplicate key 'name'",
    ],
    "name: x\nsteps: []\n": ["2:8: a scenario must have at least one step"],
    "name: x\nstep: []\n": [
        "1:1: missing required key 'steps'",
        "2:1: unknown key 'step' in a scenario (did you mean 'steps'?)",
    ],
    "name: x\n---\nname: y\n": ["2:1: invalid YAML: found another document"],
    "name: \0": ["1:7: invalid YAML: found a non-printable character (U+0000)"],
    HEAD + "  - say: a\x1b[0m\n": ["3:11: invalid YAML: found a non-printable character (U+001B)"],
    "a: &b 1\nc: *b\n": ["2:4: aliases aren't allowed in a scenario"],
    "[" * 40: ["1:17: nested more than 16 levels deep"],
    HEAD + "  - until: {leader: one\n": ["3:12: invalid YAML: missing closing '}' for this bracket"],
    "name: x\nsteps:\n\t- run: 1s\n": ["3:1: invalid YAML: indent with spaces, not tabs"],
    "name: !!python/object:os.system x\nsteps:\n  - run: 1s\n": ["1:7: expected a string, got x"],
    HEAD + "  - operator: {put: /v1/var/a, send: {x: .inf}}\n": ["3:42: JSON can't represent the number .inf"],
    HEAD + "  - operator: {get: /v1/vars}\n    body: [1, .NaN]\n": ["4:15: JSON can't represent the number .NaN"],
    HEAD + "  - operator: {put: /v1/var/a, send: !!int one}\n": ["3:38: expected a number, got one"],
    # steps
    HEAD + "  - wiat: 5s\n": ["3:5: unknown step 'wiat' (did you mean 'run'?)"],
    HEAD + "  - crsh: leader\n": ["3:5: unknown step 'crsh' (did you mean 'crash'?)"],
    HEAD + "  - ? [a]\n    : b\n": [
        f"3:7: unknown step '[a]' {KNOWN}",
    ],
    HEAD + "  - crash\n": ['3:5: got "crash"'],
    HEAD + "  - {}\n": ["3:5: got {}"],
    HEAD + "  - crash: leader\n    isolate: n1\n": ["4:5: a step can only have one action"],
    HEAD + "  - until: {leader: one}\n    witin: 5s\n": [
        "4:5: unknown key 'witin' in 'until' (did you mean 'within'?)"
    ],
    HEAD + "  - heal: n1\n": ["3:11: unknown value 'n1' (choose from: all)"],
    # durations
    HEAD + "  - until: {leader: one}\n    within: 0\n": ["4:13: must be greater than 0s"],
    HEAD + "  - run: 0s\n": ['3:10: must be greater than 0s and at most 60m, got "0s"'],
    HEAD + "  - run: soon\n": ['3:10: got "soon"'],
    # selectors and names
    HEAD + "  - crash: leadr\n": ["3:12: unknown server 'leadr' (did you mean 'leader'?)"],
    HEAD + "  - crash: n1, n2\n": ["3:12: use a list to select multiple servers: [n1, n2]"],
    HEAD + "  - crash: ''\n": [f"3:12: expected a server {SERVERS}"],
    HEAD + "  - crash:\n  - heal: all\n": ["3:10: expected a string, got nothing"],
    HEAD + "  - crash: n4\n": ["3:12: unknown server 'n4' (choose from: "],
    HEAD + "  - crash: [n1, 2]\n": ["3:17: expected a string, got 2"],
    HEAD + "  - crash: follower:0\n": ["3:12: expected a follower number"],
    HEAD + "  - crash: {others: n1, x: 2}\n": ["3:25: unknown key 'x' in a selector (choose from: others, zone"],
    HEAD + "  - crash: leader\n    as: n1\n": ["4:9: the name 'n1' is already in use"],
    HEAD + "  - crash: leader\n    as: Old One\n": ['4:9: got "Old One"'],
    HEAD + "  - isolate: old\n  - crash: leader\n    as: old\n": [f"3:14: unknown server 'old' {SERVERS}"],
    # An error in a step that binds a name is reported once, not at every use of the name.
    HEAD + "  - crsh: leader\n    as: old\n  - restart: old\n": ["3:5: unknown step 'crsh' (did you mean 'crash'?)"],
    # conditions
    HEAD + "  - until: {leader: one, comitted: '>= 20'}\n": [
        "3:26: unknown key 'comitted' in a condition (did you mean 'committed'?)"
    ],
    HEAD + "  - until: {committed: '=> 20'}\n": ['3:24: got "=> 20"'],
    HEAD + "  - until: {committed: unchanged}\n": ["3:24: 'unchanged' is only allowed in 'throughout'"],
    HEAD + "  - until: {leader: none, not: [n1]}\n": ["3:27: 'not' is only allowed with 'leader: one'"],
    HEAD + "  - until: {leader: none}\n    as: x\n": [
        "4:5: 'as' binds a name to the leader, so it requires 'leader: one'"
    ],
    HEAD + "  - until: {role: leader}\n": ["3:13: 'role' requires 'node'"],
    HEAD + "  - until: {node: {others: any}, role: leader}\n": [
        "3:19: can't use the random selector 'others: any' in a condition"
    ],
    HEAD + "  - until: {converged: false}\n": ["3:24: 'converged' only accepts true"],
    HEAD + "  - until: {acked: present}\n": ["3:13: 'acked' requires 'client' in this step"],
    HEAD + "  - check: {}\n": ["3:12: a condition must have something to check"],
    HEAD + "  - check: []\n": ["3:12: expected 1 to 32 conditions, got 0"],
    # put
    HEAD + "  - put: 0\n": ["3:10: must be between 1 and 1000, got 0"],
    HEAD + "  - put: 99999999999999999999999\n": ["3:10: must be between 1 and 1000, got 99999999999999999999999"],
    HEAD + "  - put: {count: 5, clients: 3, keys: 2}\n": ["3:39: must be between 3 and 1000, got 2"],
    HEAD + "  - put: 5\n    wait: false\n    acked: 0\n": ["5:5: 'acked' can't be used with 'wait: false'"],
    # cluster and network
    "name: x\ncluster: {nodes: 12, prevote: yes}\nsteps:\n  - crash: n1\n": [
        "2:18: must be between 1 and 9, got 12",
        '2:31: expected true or false, got "yes"',
    ],
    "name: x\ncluster: {heartbeat: 1s, election: [500ms, 1s]}\nsteps:\n  - crash: n1\n": [
        "2:10: the heartbeat interval must be shorter than the minimum election timeout"
    ],
    "name: x\ncluster: {election: [2s, 1s]}\nsteps:\n  - crash: n1\n": [
        "2:21: the minimum must not exceed the maximum, got [2s, 1s]"
    ],
    "name: x\nnetwork: {loss: 150%, dely: 1ms}\nsteps:\n  - crash: n1\n": [
        '2:17: got "150%"',
        "2:23: unknown key 'dely' in 'network' (did you mean 'delay'?)",
    ],
    "name: x\nnetwork: {delay: {normal: [1ms]}, bandwidth: 20mb}\nsteps:\n  - crash: n1\n": [
        "2:27: got [1ms]",
        '2:46: got "20mb"',
    ],
    "name: x\nnetwork: {delay: {norml: 1ms}}\nsteps:\n  - crash: n1\n": [
        "2:18: 'delay' requires exactly one distribution (choose from: exp, long_tail, normal, uniform)",
        "2:19: unknown key 'norml' in 'delay' (did you mean 'normal'?)",
    ],
    "name: x\nnetwork: {zones: {eu-us: {delay: 1ms}}}\nsteps:\n  - crash: n1\n": [
        "2:18: no server is assigned to a zone"
    ],
    "name: x\ncluster: {nodes: [{id: a, zone: eu}, {id: a, zone: us}, {id: all}]}\nsteps:\n  - crash: a\n": [
        "2:43: 'a' is used by more than one server",
        '2:62: a server name must start with a letter and can\'t be a selector keyword, got "all"',
    ],
    "name: x\ncluster: {nodes: [{id: a, zone: eu}, {id: b, zone: us}]}\n"
    "network: {zones: {ue-as: {delay: 1ms}, eu-: {}, ap-eu: {dely: 1ms}}}\nsteps:\n  - crash: a\n": [
        "3:19: unknown zone pair 'ue-as' (choose from: ",
        "3:40: unknown zone pair 'eu-' (choose from: ",
        "3:57: unknown key 'dely' in 'ap-eu' (did you mean 'delay'?)",
    ],
    "name: x\ncluster: {nodes: [{id: a, zone: rome}, {id: b, zone: lima}]}\n"
    "network: {zones: {rome-lina: {delay: 1ms}, lima-oslo: {}}}\nsteps:\n  - crash: a\n": [
        "3:19: unknown zone pair 'rome-lina' (did you mean 'rome-lima'?)"
    ],
    "name: x\ncluster:\n  leader: b\n  nodes:\n    - {id: a, raft_id: '7', address: a}\n    - {id: b, up: false}\n"
    "    - {id: c, address: 'c:1', voter: false}\n    - {id: d, address: 'c:1'}\nsteps:\n  - crash: a\n": [
        '3:11: the leader must be a voter and must be up, got "b"',
        '5:24: a server ID must be a UUID in Raft protocol 3, got "7"',
        "5:38: invalid address 'a': expected host:port",
        "8:24: 'c:1' is used by more than one server",
    ],
    "name: x\ncluster: {nodes: [{id: a, voter: false}]}\nsteps:\n  - crash: a\n": [
        "2:18: at least one server must be a voter"
    ],
    # operators
    HEAD + "  - change: {n2: voter, n2: remove}\n": ["3:25: duplicate key 'n2'"],
    HEAD + "  - partition: [[n1, n2], [n9]]\n": ["3:28: unknown server 'n9' (choose from: "],
    HEAD + "  - partition: circle\n": [
        "3:16: unknown value 'circle' (choose from: bridge, halves, isolate_one, one_way, ring)"
    ],
    HEAD + "  - join: {ids: [n1]}\n": ["3:18: server 'n1' already exists and can only rejoin after a 'remove' step"],
    HEAD + "  - join: {count: 2, zones: [eu]}\n": ["3:11: 'zones' must list one zone per server (expected 2, got 1)"],
    HEAD + "  - operator: {get: v1/status}\n": ['3:21: got "v1/status"'],
    HEAD + "  - operator: {get: '/v1/x?id=${n9}'}\n": ["3:21: unknown server 'n9' (choose from: "],
    HEAD + "  - operator: {get: /v1/x, put: /v1/x}\n": [
        "3:15: 'operator' requires exactly one method (choose from: get, put, post, delete)"
    ],
    HEAD + "  - pick: n1\n": ["3:5: 'pick' requires 'as'"],
    HEAD + "  - readdress: n1\n": ["3:5: 'readdress' requires 'cluster: {raft_protocol: 3}'"],
    HEAD + "  - peers_json: {node: n1}\n": ["3:17: missing required key 'voters'"],
    # clients
    CLIENTS + "  - until: {client: ap, acked: 3}\n": ["4:21: unknown client group 'ap' (did you mean 'app'?)"],
    CLIENTS + "  - until: {client: app, acked: 3, since: isolate}\n": [
        "4:43: no earlier step matches 'isolate' (none defined so far)"
    ],
    CLIENTS + "  - run: 1s\n    throughout: {linearizable: true}\n": [
        "5:18: 'linearizable' is only allowed in 'check' and 'expect'"
    ],
    CLIENTS + "  - run: 1s\nexpect: {node: n1, applied: leader.aplied}\n": [
        "5:29: unknown server field 'aplied' (did you mean 'applied'?)"
    ],
    "name: x\nclients: [{name: app, rate: 20, mix: {puts: 1}, retry: yes}]\nsteps:\n  - run: 1s\n": [
        "2:29: got 20",
        "2:39: unknown key 'puts' in 'mix' (did you mean 'put'?)",
        "2:56: unknown value 'yes' (choose from: none, same_id)",
    ],
    # background
    "name: x\nclock: {n1: {drift: fast}}\nsteps:\n  - run: 1s\n": ['2:21: got "fast"'],
    "name: x\nbackground: {every: 1s, crash: {node: n1}, pick: pause}\nsteps:\n  - run: 1s\n": [
        "2:32: missing required key 'for'",
        "2:50: unknown value 'pause' (choose from: crash)",
    ],
    # settings
    "name: x\nsettings: {leader_wat: 1s, max_append_entries: 0, commit_delay: 5y}\nsteps:\n  - crash: n1\n": [
        "2:12: unknown key 'leader_wat' in 'settings' (did you mean 'leader_wait'?)",
        "2:48: must be between 1 and 1099511627776, got 0",
        "2:65: expected a duration",
    ],
    "name: x\nsettings: {lease_reads: true}\nsteps:\n  - crash: n1\n": [
        "2:11: lease_reads can't be combined with fast_failover"
    ],
    # faults
    HEAD + "  - hold: {kind: apend}\n": [
        "3:5: 'hold' requires 'as'",
        "3:18: unknown value 'apend' (did you mean 'append'?)",
    ],
    HEAD + "  - hold: {}\n    as: stale\n  - deliver: stal\n  - hold: {}\n    as: stale\n": [
        "5:14: unknown hold 'stal' (did you mean 'stale'?)",
        "7:9: the name 'stale' is already in use",
    ],
    HEAD + "  - hold: {}\n    as: h\n  - drop: h\n    which: oldest\n": ["6:5: 'which' requires 'count'"],
    HEAD + "  - until: {held: h}\n": ["3:19: unknown hold 'h' (none defined so far)"],
    HEAD + "  - link: {from: n1, to: n2}\n": [
        f"3:11: 'link' requires exactly one of 'cut', 'clog', or a set of link properties {LINK}"
    ],
    HEAD + "  - link: {from: n1, cut: true}\n": ["3:11: missing required key 'to'"],
    HEAD + "  - partition: []\n": ["3:16: expected at least one group"],
    HEAD + "  - disk: {node: n1, stal: 3s}\n": [
        f"3:11: 'disk' requires exactly one fault {DISK}, got {{node: n1, stal: 3s}}",
        "3:22: unknown key 'stal' in 'disk' (did you mean 'stall'?)",
    ],
    HEAD + "  - disk: {node: n1, fail: syn}\n": ["3:28: unknown value 'syn' (did you mean 'sync'?)"],
    HEAD + "  - disk: {node: n1, repair: false}\n": ["3:30: this key only accepts true"],
    HEAD + "  - clock: {node: n1}\n": ["3:12: 'clock' requires 'rate' or 'jump', got {node: n1}"],
    HEAD + "  - clock: {node: n1, rate: 0}\n": ["3:29: expected a number between 0.001 and 1000, got 0"],
    HEAD + "  - slow: {node: n1}\n": ["3:11: missing required key 'apply'"],
    HEAD + "  - get: 5\n": ["3:10: got 5"],
    # multiple errors, reported in file order
    HEAD + "  - crash: ld\n  - run: 5y\n  - kil: n1\nexpect: {node: nn, role: folower}\n": [
        "3:12: unknown server 'ld' (choose from: ",
        "4:10: expected a duration",
        "5:5: unknown step 'kil' (did you mean 'crash'?)",
        "6:16: unknown server 'nn' (choose from: ",
        "6:26: unknown value 'folower' (did you mean 'follower'?)",
    ],
}


@pytest.mark.parametrize(("text", "problems"), BROKEN.items())
def test_every_error_is_reported_with_its_position(
    text: str, problems: list[str], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "broken.yaml"
    file.write_text(text)

    assert main(["run", str(file)]) == 2

    out, err = capsys.readouterr()
    assert not out
    *errors, _summary = err.splitlines()
    for error, problem in zip(errors, problems, strict=True):
        position, _, fragment = problem.partition(" ")
        assert error.startswith(f"{file}:{position} error: ")
        assert fragment in error


def test_unreadable_files(tmp_path: Path) -> None:
    large = tmp_path / "large.yaml"
    large.write_text("#" * (MAX_BYTES + 1))
    for path, reason in [
        (tmp_path / "none.yaml", "can't read the file: No such file or directory"),
        (tmp_path, "can't read the file: Is a directory"),
        (large, "larger than 256 KiB"),
    ]:
        with pytest.raises(BadScenario, match=reason):
            load(str(path))


@pytest.mark.parametrize("start", ["", "\N{BYTE ORDER MARK}"])
@pytest.mark.parametrize(("valid_text", "position"), [("about: é", "1:9"), ("name: x\r\n\rabout: é", "3:9")])
def test_invalid_encoding_is_reported_with_its_position(
    start: str, valid_text: str, position: str, tmp_path: Path
) -> None:
    file = tmp_path / "a.yaml"
    file.write_bytes(f"{start}{valid_text}\udc00\n".encode(errors="surrogatepass"))

    with pytest.raises(BadScenario, match=f"a.yaml:{position}: error: invalid UTF-8: "):
        load(str(file))


def test_lookalike_characters_are_reported_with_their_position() -> None:
    for text, problem in {
        "name: a\ncluster:\n  nodes:\u00a03\nsteps: []\n": (
            "a.yaml:3:3: error: found a special space character (U+00A0)"
        ),
        "name: a\ncluster:\n  nodes:\u00a03\n  acl: true\n": "a.yaml:3:1: error: invalid YAML: found a special space",
        "name: a\ncluster:\n  nodes: 3\n\tacl: true\n": "a.yaml:4:1: error: invalid YAML: indent with spaces, not tabs",
        "name: a\nsteps:\n  - stop: \u201cn1\u201d\n": "a.yaml:3:11: error: \u201c is a typographic quote",
    }.items():
        with pytest.raises(BadScenario) as caught:
            parse(text, "a.yaml")
        assert str(caught.value).startswith(problem)
    text = "name: a\nabout: \u201cx\u201d:\u00a0y\nsteps: [{run: 1s}]\n"
    assert parse(text, "a.yaml").about == "\u201cx\u201d: y"


def test_scenario_saved_on_windows_is_loaded(tmp_path: Path) -> None:
    file = tmp_path / "a.yaml"
    file.write_bytes("name: a\r\nabout: é\r\nsteps: [{run: 1s}]\r\n".encode("utf-8-sig"))
    assert load(str(file)).text == "name: a\nabout: é\nsteps: [{run: 1s}]\n"


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-16-be"])
def test_other_encodings_are_rejected(encoding: str, tmp_path: Path) -> None:
    file = tmp_path / "a.yaml"
    file.write_text("name: a\nsteps: [{run: 1s}]\n", encoding)
    with pytest.raises(BadScenario, match=r"a.yaml:1:1: error: .* Save the file as UTF-8"):
        load(str(file))


def test_values_and_defaults() -> None:
    scenario = parse(
        "name: all\n"
        "about: >\n  Two\n  lines.\n"
        "cluster: {nodes: 5, heartbeat: 50ms, election: [150ms, 0.3s], prevote: false, raft_protocol: 3}\n"
        "network: {delay: [1ms, 5ms], loss: 5%, duplicate: 0.1}\n"
        "steps:\n"
        "  - until: {leader: one}\n"
        "  - crash: leader\n    as: old\n"
        "  - run: 2m\n"
        "  - put: {count: 9, clients: 2, keys: 4}\n    within: 300us\n    acked: '> 3'\n"
        "expect:\n  - {node: old, role: follower}\n  - {acked: present}\n",
        "all.yaml",
    )
    assert scenario.about == "Two lines."
    assert scenario.cluster.names == ("n1", "n2", "n3", "n4", "n5")
    assert scenario.cluster.raft_protocol == 3
    settings = scenario.cluster.settings
    assert (settings.heartbeat_interval_s, settings.election_timeout_min_s, settings.election_timeout_max_s) == (
        0.05,
        0.15,
        0.3,
    )
    assert not settings.pre_vote
    assert settings.check_quorum
    assert scenario.network.model == NetworkModel(Uniform(0.001, 0.005), 0.05, 0.1)
    until, crash, run, put = (step.action for step in scenario.steps)
    assert isinstance(until, Until)
    assert until.within_s == DEFAULT_WITHIN_S
    assert crash.kind is Crash
    assert crash.bind == "old"
    assert isinstance(run, Run)
    assert run.for_s == 120
    assert isinstance(put, Put)
    assert (put.count, put.clients, put.keys) == (9, 2, 4)
    assert put.within_s == pytest.approx(0.0003)
    assert [put.acked.holds(number) for number in (3, 4)] == [False, True]
    assert [step.line for step in scenario.steps] == [8, 9, 11, 12]
    assert [condition.final_checks for condition in scenario.expect] == [(), (Durable(),)]


def test_networks_zones_and_settings() -> None:
    scenario = parse(
        "name: wan\n"
        "cluster: {nodes: [{id: a1, zone: eu}, {id: a2, zone: eu}, {id: b1, zone: us}, {id: c1}]}\n"
        "settings: {leader_wait: 2s, max_append_entries: 7, trailing_entries: 0, stickiness: false,"
        " max_clock_drift: 2%}\n"
        "network:\n"
        "  delay: {long_tail: [1ms, 20ms]}\n"
        "  reorder: false\n"
        "  queue_bytes: 5000\n"
        "  zones:\n"
        "    eu-us: {delay: {normal: [45ms, 3ms]}, bandwidth: 20mbit}\n"
        "    eu-eu: {delay: {exp: 1ms}}\n"
        "steps:\n  - crash: c1\n",
        "wan.yaml",
    )
    cluster, network = scenario.cluster, scenario.network
    assert (cluster.names, cluster.nodes) == (("a1", "a2", "b1", "c1"), 4)
    assert cluster.zone_of == {"a1": "eu", "a2": "eu", "b1": "us"}
    assert (cluster.settings.max_append_entries, cluster.settings.stickiness) == (7, False)
    assert cluster.settings.max_clock_drift == 0.02
    assert (cluster.node_settings.leader_wait_s, cluster.node_settings.trailing_entries) == (2, 0)
    assert network.model == NetworkModel(LongTail(0.001, 0.02), fifo=True, queue_bytes=5000)
    assert network.zones == {
        ("eu", "us"): replace(network.model, delay=Normal(0.045, 0.003), bytes_per_s=2.5e6),
        ("eu", "eu"): replace(network.model, delay=Exponential(0.001)),
    }
    assert only_simulated(scenario) == []


def test_latencies_can_be_set_for_an_empty_zone() -> None:
    scenario = parse(
        "name: move\ncluster: {nodes: [{id: a, zone: rome}]}\n"
        "network: {zones: {lima-lima: {delay: 1ms}, rome-lima: {delay: 90ms}}}\nsteps:\n  - crash: a\n",
        "",
    )
    assert set(scenario.network.zones) == {("lima", "lima"), ("rome", "lima")}
    similar = parse(
        "name: move\ncluster: {nodes: [{id: a, zone: eu1}, {id: b, zone: eu2}]}\n"
        "network: {zones: {eu1-eu2: {delay: 1ms}, eu1-eu3: {delay: 2ms}}}\nsteps:\n  - crash: a\n",
        "",
    )
    assert set(similar.network.zones) == {("eu1", "eu2"), ("eu1", "eu3")}


def test_every_setting_has_exactly_one_key() -> None:
    raft_fields, node_fields = ({field.name for field in fields(cls)} for cls in (Settings, NodeSettings))
    assert {name for _, name, _ in SETTINGS.values()} == (raft_fields | node_fields) - set(EXCLUDED_FIELDS)
    assert len(SETTINGS) == len(raft_fields | node_fields) - len(EXCLUDED_FIELDS)


def test_yes_and_no_are_strings() -> None:
    """In YAML 1.2, `no` and `on` are strings, so they can be used as names."""
    scenario = parse("name: 'no'\nsteps:\n  - crash: leader\n    as: on\n  - restart: on\n", "x")
    assert scenario.name == "no"
