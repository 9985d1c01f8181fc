"""Check that the comparison with Nomad is right about which commands raftsim has."""

import re

from tests.cli.golden import helps
from tests.docs.pages import DOCS
from tests.docs.tables import marked, table

PAGE = DOCS / "explanation" / "nomad-and-raftsim.md"
SUPPORTED = " ".join(PAGE.read_text().partition("## What follows Nomad")[2].partition("\n##")[0].split())


def test_supported_commands_exist() -> None:
    groups = re.findall(
        r"`(operator (?:raft|autopilot|snapshot|scheduler)|var|server) ([\w-]+)`((?:(?:, |,? and )`[\w-]+`)*)",
        SUPPORTED,
    )
    named = {f"raftsim {group} {name}" for group, first, rest in groups for name in [first, *marked(rest)]}
    assert len(named) == 19
    assert named | {"raftsim agent-info", "raftsim operator metrics", "raftsim system gc", "raftsim status"} <= set(
        helps()
    )


def test_missing_commands_do_not_exist() -> None:
    cells = " ".join(table(PAGE, "Unsupported features").column("In raftsim"))
    missing = re.findall(r"(?:operator|server) [a-z-]+(?: [a-z-]+)?", cells)
    assert missing
    assert [name for name in missing if f"raftsim {name}" in helps()] == []
