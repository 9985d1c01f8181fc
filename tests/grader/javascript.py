"""Assemble the JavaScript implementation into a program that `raftsim test` can run."""

import shlex
from pathlib import Path

from raftsim import grader

TEMPLATE = Path(grader.__file__).parent / "templates" / "raft.js"
CLASS_ENDS = "// The code below communicates with raftsim"


def javascript_program(directory: Path) -> str:
    """Combine the template's main loop with the class in my_raft.js, and return the command that runs it."""
    template = TEMPLATE.read_text()
    before, after = template[: template.index("class Raft")], template[template.index(CLASS_ENDS) :]
    program = directory / "raft.js"
    program.write_text(before + Path(__file__).with_name("my_raft.js").read_text() + after)
    return f"node {shlex.quote(str(program))}"
