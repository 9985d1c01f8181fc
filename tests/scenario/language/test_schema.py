"""`raftsim schema scenario`: the schema accepts and refuses the same files as the reader."""

from __future__ import annotations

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

# Mistakes that only the reader finds: in names and their order, in keys that depend on each other, and in limits of
# numbers.
READER_ALONE = (
    "is called",
    "JSON has no such number",
    "means something already",
    "can join again after",
    "needs",
    "belongs to",
    "has no meaning with",
    "at every look",
    "given twice",
    "is there twice",
    "must be between",
    "must be more than",
    "must not be more than",
    "must be shorter",
    "exclude each other",
    "is in a zone",
    "expected a number",
    "has one",
    "is either",
    "means nothing else",
    "'zones' has no",
    "one for each",
    "are called",
    "no step before",
    "an id is a UUID",
    "is not an address",
    "the leader must be",
)


def document(text: str) -> Any:
    return YAML(typ="safe", pure=True).load(text)


def complaints(text: str) -> list[str]:
    return [error.message[:200] for error in VALIDATOR.iter_errors(document(text))]


@pytest.mark.slow
def test_the_command_prints_a_valid_json_schema(capsys: pytest.CaptureFixture[str]) -> None:
    Draft202012Validator.check_schema(schema())
    assert main(["schema", "scenario"]) == 0
    assert json.loads(capsys.readouterr().out) == json.loads(json.dumps(schema()))


@pytest.mark.slow
@pytest.mark.parametrize("path", sorted(FOLDER.glob("*.yaml")), ids=lambda path: path.stem)
def test_every_bundled_scenario_is_valid(path: Path) -> None:
    assert not complaints(path.read_text())


@pytest.mark.parametrize(
    "text", [VARIED, CLIENTS, *(STORM % fault for fault in FAULTS.values() if "every" not in fault)]
)
def test_files_that_the_reader_accepts_are_valid(text: str) -> None:
    assert not complaints(text)


@pytest.mark.slow
@pytest.mark.parametrize(("text", "problems"), BROKEN.items())
def test_mistakes_that_a_schema_can_express_are_not_valid(text: str, problems: list[str]) -> None:
    try:
        document(text)
    except (YAMLError, ValueError):
        return
    if not all(any(word in problem for word in READER_ALONE) for problem in problems):
        assert complaints(text), problems


@pytest.mark.parametrize("link", ["bandwidth: true", "queue_bytes: soon", "reorder: 1"])
def test_a_link_that_the_reader_refuses_is_not_valid_in_any_place(link: str) -> None:
    step = f"name: x\nsteps: [{{link: {{from: n1, to: n2, {link}}}}}]\n"
    network = f"name: x\nnetwork: {{{link}}}\nsteps: [{{run: 1s}}]\n"
    for text in (step, network):
        with pytest.raises(BadScenario):
            parse(text, "x.yaml")
        assert complaints(text)
