"""`raftsim new`: creates a scenario from a commented template."""

from pathlib import Path
from typing import Final

import click

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.cli.arguments.go_style_options import command
from raftsim.cli.arguments.output_files import write_new
from raftsim.cli.printing.results import suggestion
from raftsim.scenario.language.read_scenario import NAME
from raftsim.scenario.library import DIRECTORY

_TEMPLATE: Final = """\
# Describe what happens in this scenario and which failure it tests for.
name: {name}
about: >
  The leader crashes during a stream of writes. The other servers elect a new leader, and no acknowledged write is lost.

# If you omit this line, you get three servers with the default timeouts.
cluster: {{nodes: 5, heartbeat: 100ms, election: [500ms, 1s]}}

steps:
  # Wait for a condition. 'within' sets the time limit, which defaults to 10s.
  - until: {{leader: one}}
    within: 5s

  # Have clients keep writing in the background during the next steps.
  - put: {{count: 50, clients: 3}}
    wait: false

  # Inject a fault. 'leader' means the current leader, and 'as' gives that server a name for later steps.
  # After a crash, the other servers notice immediately. To test a lost host, which goes silent, use 'power_off'.
  - crash: leader
    as: old
  - until: {{leader: one, not: [old]}}
    within: 5s

  # Let some time pass. The condition must hold for the entire step.
  - run: 2s
    throughout: {{leader: one, term: unchanged}}

  # Restart the old leader and wait for all servers to converge.
  - restart: old
  - until: {{converged: true}}
    within: 10s

# These conditions must hold at the end. Raft's invariants are always checked after every event.
expect:
  - {{node: old, role: follower}}
  - {{acked: present}}
"""


@command("new", ("Start writing your own scenario", "raftsim new my-outage"), usage_code=BAD_INPUT)
@click.argument("name")
def new(*, name: str) -> None:
    """Create a scenario, NAME.yaml, from a template.

    The new scenario passes as is, and has comments that explain each step. It's written to ./scenarios if that
    directory exists, and otherwise to the current directory.
    """
    name = name.removesuffix(".yaml")
    if not NAME.fullmatch(name):
        raise Failure(f"a scenario name can only contain a-z, 0-9, and '-', got {name!r}", code=BAD_INPUT)
    path = Path(DIRECTORY if Path(DIRECTORY).is_dir() else "", f"{name}.yaml")
    write_new(path, _TEMPLATE.format(name=name))
    print(f"Wrote {path}")
    print(suggestion("Run it", f"raftsim run {path}"))
