"""The schema from `raftsim schema scenario` accepts and rejects the same files as the parser."""

import json
from pathlib import Path
from typing import Any

import pytest
from jsonschema import Draft202012Validator
from ruamel.yaml import YAML
from ruamel.yaml.error import YAMLError

from raftsim.cli.main import main
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.read_scenario import schema
from tests.scenario.language.test_load import BROKEN
from tests.scenario.language.test_vary import VARIED
from tests.scenario.steps.test_background_faults import FAULTS, STORM
from tests.scenario.steps.test_final_checks import CLIENTS

FOLDER = Path(__file__).parents[3] / "scenarios"
VALIDATOR = Draft202012Validator(schema())

# Errors that only the parser detects: undefined or reused names, dependencies between keys, and numeric limits.
PARSER_ONLY = (
    "unknown server '",
    "JSON can't represent",
    "is already in use",
    "can only rejoin after",
    "needs",
    "requires",
    "must be a voter",
    "must have at least one step",
    "unknown hold",
    "is only allowed",
    "can't be used with",
    "random selector",
    "duplicate key",
    "is used by more than one server",
    "must be between",
    "must be greater than",
    "must not exceed",
    "must be shorter",
    "can't be combined with fast_failover",
    "is assigned to a zone",
    "expected a number",
    "expected a follower number",
    "selector keyword",
    "unknown zone pair",
    "one zone per server",
    "unknown client group",
    "no earlier step",
    "must be a UUID",
    "invalid address",
    "the leader must be",
)


def document(text: str) -> Any:
    return YAML(typ="safe", pure=True).load(text)


def schema_errors(text: str) -> list[str]:
    return [error.message[:200] for error in VALIDATOR.iter_errors(document(text))]


def test_command_prints_a_valid_json_schema(capsys: pytest.CaptureFixture[str]) -> None:
    Draft202012Validator.check_schema(schema())
    assert main(["schema", "scenario"]) == 0
    assert json.loads(capsys.readouterr().out) == json.loads(json.dumps(schema()))


@pytest.mark.parametrize("path", sorted(FOLDER.glob("*.yaml")), ids=lambda path: path.stem)
def test_every_bundled_scenario_is_valid(path: Path) -> None:
    assert not schema_errors(path.read_text())


@pytest.mark.parametrize(
    "text", [VARIED, CLIENTS, *(STORM % fault for fault in FAULTS.values() if "every" not in fault)]
)
def test_files_that_the_parser_accepts_are_valid(text: str) -> None:
    assert not schema_errors(text)


@pytest.mark.parametrize(("text", "problems"), BROKEN.items())
def test_schema_rejects_every_error_it_can_express(text: str, problems: list[str]) -> None:
    try:
        document(text)
    except YAMLError, ValueError:
        return
    if not all(any(word in problem for word in PARSER_ONLY) for problem in problems):
        assert schema_errors(text), problems


@pytest.mark.parametrize("link", ["bandwidth: true", "queue_bytes: soon", "reorder: 1"])
def test_invalid_link_properties_are_rejected_in_steps_and_in_network(link: str) -> None:
    step = f"name: x\nsteps: [{{link: {{from: n1, to: n2, {link}}}}}]\n"
    network = f"name: x\nnetwork: {{{link}}}\nsteps: [{{run: 1s}}]\n"
    for text in (step, network):
        with pytest.raises(BadScenario):
            parse(text, "x.yaml")
        assert schema_errors(text)
