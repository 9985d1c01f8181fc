"""Writes the implementation in JavaScript as a program that `raftsim test` can start."""

from __future__ import annotations

import shlex
from pathlib import Path

from raftsim import grader

TEMPLATE = Path(grader.__file__).parent / "templates" / "raft.js"
CLASS_ENDS = "// What follows speaks with raftsim"


def javascript_program(folder: Path) -> str:
    """Write the loop of the template with the class of my_raft.js. Returns the command that starts it."""
    template = TEMPLATE.read_text()
    before, after = template[: template.index("class Raft")], template[template.index(CLASS_ENDS) :]
    program = folder / "raft.js"
    program.write_text(before + Path(__file__).with_name("my_raft.js").read_text() + after)
    return f"node {shlex.quote(str(program))}"
