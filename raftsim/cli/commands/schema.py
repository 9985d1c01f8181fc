"""`raftsim schema`: prints the JSON Schema for scenario files, for use by editors and other tools."""

import json

import click

from raftsim.cli.arguments.go_style_options import command
from raftsim.scenario.language.read_scenario import schema as scenario


@command("schema", ("Save the schema for your editor", "raftsim schema scenario > scenario.schema.json"))
@click.argument("what", type=click.Choice(["scenario"]))
def schema(*, what: str) -> None:
    """Print the JSON Schema for scenario files.

    Editors can use the schema to complete keywords and highlight errors. In many editors, you only need to add this
    line to the top of a scenario: '# yaml-language-server: $schema=scenario.schema.json'. 'raftsim check' also finds
    errors that a schema can't, such as unknown server names.
    """
    assert what == "scenario"
    print(json.dumps(scenario(), indent=2))
