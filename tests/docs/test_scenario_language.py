"""The scenario language reference matches the keys, steps, defaults, and limits in the code."""

from dataclasses import fields

import pytest

from raftsim.base.supervised_command import MAX_OUTPUT_CHARS
from raftsim.faults.partition_shapes import SHAPES
from raftsim.http import go_values
from raftsim.scenario.language import (
    bound_names,
    load,
    read_background,
    read_basic_steps,
    read_clients,
    read_cluster,
    read_conditions,
    read_disks,
    read_final_checks,
    read_network,
    read_scenario,
    read_steps,
    yaml_parser,
)
from raftsim.scenario.language import yaml_fields as reading
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.read_settings import SETTINGS
from raftsim.scenario.model import selectors
from raftsim.scenario.model.scenario_model import DEFAULT_WITHIN_S, ScenarioCluster
from raftsim.scenario.steps import exec_command
from raftsim.scenario.steps.run_report import Report
from raftsim.scenario.verdicts import EXIT_CODES, LABELS, WORST_FIRST
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.faults.message_match import KINDS, OPERATORS
from tests.docs import step_rows
from tests.docs.tables import REFERENCE, marked, table, tables

PAGE = REFERENCE / "scenario-language.md"
TEXT = PAGE.read_text()
UNWRAPPED = " ".join(TEXT.split())


def test_file_keys() -> None:
    assert tuple(table(PAGE, "Top-level keys").column("Value")) == tuple(read_scenario.KEYS)
    cluster, nodes = tables(PAGE, "cluster")
    assert set(cluster.column("Value")) == set(read_cluster.KEYS)
    assert set(nodes.column("Value")) == set(read_cluster.NODE_KEYS)
    assert tuple(tables(PAGE, "network")[0].column("Value")) == tuple(read_network.NETWORK_KEYS)
    assert tuple(table(PAGE, "disks").column("Value")) == tuple(read_disks.DISK_KEYS)


def test_generated_tables() -> None:
    for heading, rows in step_rows.tables().items():
        _, _, table = TEXT.partition(f"{heading}\n")
        assert table.partition("\n\n")[0].splitlines() == rows, "run python -m tests.docs.refresh to update it"


def test_faults() -> None:
    assert set(table(PAGE, "Message faults").column("Value")) == {"kind", "from", "to", "term", "index", "limit"}
    assert sorted(marked(table(PAGE, "Message faults").column("Value")["kind"])) == sorted(KINDS)


def test_clients() -> None:
    rows = table(PAGE, "clients").column("Value")
    assert tuple(rows) == tuple(read_clients.KEYS)
    assert set(read_clients.MIX) <= set(marked(rows["mix"]))
    assert rows["count"].endswith(f" 1 to {read_clients.MAX_CLIENTS}")


def test_background() -> None:
    keys, faults = tables(PAGE, "background")
    assert (*keys.column("Value"), *faults.column("Effect")) == tuple(read_background.BACKGROUND_KEYS)


def test_settings() -> None:
    section = TEXT.partition("### settings")[2].partition("### network")[0]
    assert set(marked(section.partition("The available settings are")[2])) == set(SETTINGS)


def test_selectors() -> None:
    documented = set(table(PAGE, "Selectors").column("Selects"))
    assert set(selectors.WORDS) <= documented
    others = {"follower:2", "{others: X}", "{zone: eu}", "{zone_of: X}", "[X, Y]", "n1", "old", "old.0"}
    assert documented - set(selectors.WORDS) == others


def test_partition_shapes() -> None:
    assert tuple(tables(PAGE, "Link faults")[0].column("Description")) == tuple(SHAPES)


def test_conditions() -> None:
    rows = tables(PAGE, "Conditions")[0].rows
    assert {row[0].strip("`") for row in rows} == set(read_conditions.KEYS)
    trials = tables(PAGE, "Conditions")[1].column("Value")
    assert set(trials) == {*read_final_checks.FINAL_CHECK_KEYS, "acked"} - {"status", "body"}
    (roles,) = [marked(row[1]) for row in rows if row[0] == "`role`"]
    assert sorted(roles) == sorted(read_conditions.ROLES)


def test_units() -> None:
    cells = table(PAGE, "Units").column("Format")
    units = {unit for unit in go_values._UNIT_NS if unit.isascii()}
    assert units <= set(marked(cells["Duration"]))
    assert f"at most {reading.MAX_DURATION_S / 60:g} minutes" in cells["Duration"]
    assert set(OPERATORS) <= set(marked(cells["Comparison"]))


def test_verdicts_and_their_exit_codes() -> None:
    rows = [row for row in table(PAGE, "Verdicts and exit codes").rows if row[0]]
    assert {row[0].strip("`"): (row[1], int(row[2])) for row in rows} == {
        verdict: (LABELS[verdict], code) for verdict, code in EXIT_CODES.items()
    }
    assert "the order is " + ", ".join(f"`{verdict}`" for verdict in WORST_FIRST) in UNWRAPPED


def test_json_record() -> None:
    assert list(table(PAGE, "JSON output").column("Value")) == list(Report("", "", 0).plain())


def test_defaults() -> None:
    settings, network = ScenarioCluster().settings, NetworkModel()
    cells = {**tables(PAGE, "cluster")[0].column("Default"), **tables(PAGE, "network")[0].column("Default")}
    assert ScenarioCluster().nodes == int(cells["nodes"].strip("`"))
    assert (settings.election_timeout_min_s, settings.election_timeout_max_s) == (0.5, 1.0)
    assert cells["election"] == "`[500ms, 1s]`"
    assert settings.heartbeat_interval_s == 0.1
    assert cells["heartbeat"].startswith("`100ms`")
    assert (settings.pre_vote, settings.check_quorum) == (True, True)
    assert cells["prevote"] == cells["check_quorum"] == "`true`"
    assert network.delay == Uniform(0.0005, 0.002)
    assert cells["delay"] == "`[0.5ms, 2ms]`"
    assert (network.loss, network.duplicate) == (0, 0)
    assert f"timeout, which defaults to `{DEFAULT_WITHIN_S:g}s`" in UNWRAPPED
    assert [field.name for field in fields(NetworkModel)] == [name for name, *_ in read_network.LINK.values()]


def test_limits() -> None:
    assert f"at most {load.MAX_BYTES >> 10} KiB" in UNWRAPPED
    assert f"nested more than {yaml_parser.MAX_DEPTH} levels deep" in UNWRAPPED
    assert f"1 to {read_steps.MAX_STEPS} [steps]" in UNWRAPPED
    assert f"at most {read_steps.MAX_STEPS} steps" in UNWRAPPED
    assert f"servers, from 1 to {read_cluster.MAX_NODES}." in UNWRAPPED
    assert f"number of writes (1 to {read_basic_steps.MAX_WRITES})" in UNWRAPPED
    assert f"at most {read_basic_steps.MAX_CLIENTS} clients" in UNWRAPPED
    assert f"up to {read_conditions.MAX_CONDITIONS}." in UNWRAPPED
    assert f"last {exec_command.MAX_OUTPUT_LINES} lines of its output" in UNWRAPPED
    assert f"up to {MAX_OUTPUT_CHARS:,} characters" in UNWRAPPED
    assert "at most 64 characters" in UNWRAPPED
    assert read_scenario.NAME.fullmatch("a" * 64)
    assert not read_scenario.NAME.fullmatch("a" * 65)
    assert "at most 32 characters" in UNWRAPPED
    assert bound_names.NAME.fullmatch("a" * 32)
    assert not bound_names.NAME.fullmatch("a" * 33)


@pytest.mark.parametrize("key", ["name", "steps"])
def test_required_keys(key: str) -> None:
    assert table(PAGE, "Top-level keys").column("Default")[key] == "Required"
    whole = {"name": "x", "steps": "[{run: 1s}]"}
    with pytest.raises(BadScenario, match=f"missing .*'{key}'"):
        parse("".join(f"{other}: {value}\n" for other, value in whole.items() if other != key), "x.yaml")
