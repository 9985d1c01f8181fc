"""`raftsim new`: creates a scenario from a commented template."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import click

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.cli.arguments.file_arguments import write_new
from raftsim.cli.arguments.go_style_options import command

_TEXT: Final = """\
# Describe the events of the scenario, and the failure that it tests for.
name: {name}
about: >
  The leader dies in the middle of a stream of writes. The others elect a new one, and nothing acknowledged is lost.

# Without this line there are three servers with default times.
cluster: {{nodes: 5, heartbeat: 100ms, election: [500ms, 1s]}}

steps:
  # Wait for a condition. The limit is 'within', by default 10s.
  - until: {{leader: one}}
    within: 5s

  # Let clients write during the next steps.
  - put: {{count: 50, clients: 3}}
    wait: false

  # Break something. 'leader' is the leader at this moment; 'as' names that server for later steps.
  - crash: leader
    as: old
  - until: {{leader: one, not: [old]}}
    within: 5s

  # Let time pass. The condition must hold during the whole step.
  - run: 2s
    throughout: {{leader: one, term: unchanged}}

  # Repair it, and wait until all servers agree.
  - restart: old
  - until: {{converged: true}}
    within: 10s

# Conditions for the end. Every invariant of Raft is checked after every event anyway.
expect:
  - {{node: old, role: follower}}
  - {{acked: present}}
"""


@command("new", ("Begin a scenario of your own", "raftsim new my-outage"), usage_code=BAD_INPUT)
@click.argument("name")
def new(*, name: str) -> None:
    """Create a scenario, NAME.yaml, from a template.

    The new scenario passes as is, and has comments that explain each step. It's written to ./scenarios if that
    directory exists, and otherwise to the current directory.
    """
    from raftsim.scenario.language.read_scenario import NAME
    from raftsim.scenario.library import FOLDER

    name = name.removesuffix(".yaml")
    if not NAME.fullmatch(name):
        raise Failure(f"a scenario's name is made of a-z, 0-9 and '-', got {name!r}", code=BAD_INPUT)
    path = Path(FOLDER if Path(FOLDER).is_dir() else "", f"{name}.yaml")
    write_new(path, _TEXT.format(name=name))
    print(f"Wrote {path}")
    print(f"Run it: raftsim run {path}")
