"""`raftsim schema`: prints the JSON Schema of scenario files, for editors and other programs."""

from __future__ import annotations

import json

import click

from raftsim.cli.arguments.go_style_options import command


@command("schema", ("Let an editor check scenario files", "raftsim schema scenario > scenario.schema.json"))
@click.argument("what", type=click.Choice(["scenario"]))
def schema(*, what: str) -> None:
    """Print the JSON Schema of scenario files, with which an editor completes words and marks mistakes.

    Many editors need only this line at the top of a scenario: '# yaml-language-server: $schema=scenario.schema.json'.
    'raftsim check' also finds mistakes that a schema cannot, such as an unknown name of a server.
    """
    assert what == "scenario"
    from raftsim.scenario.language.read_scenario import schema as scenario

    print(json.dumps(scenario(), indent=2))
