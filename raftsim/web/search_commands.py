"""Builds the command lines for the `search` action, and converts their errors for the web UI.

The Web Worker imports this module, so it must not start processes: Pyodide lacks the modules for that.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final, NamedTuple

from raftsim.base.errors import Refused

RUN: Final = "run"
JUDGE: Final = "judge"
COMMANDS: Final = ("inevitable", "shrink", RUN)


class SearchCommand(NamedTuple):
    """Reads `file`: a scenario or a trace. The command line `arguments` prints a JSON object.

    The command `run` also writes `trace`, which is the answer then.
    """

    name: str
    file: Path
    options: list[str]

    @property
    def trace(self) -> Path:
        return self.file.with_name("run.jsonl")

    @property
    def arguments(self) -> list[str]:
        arguments = [self.name, str(self.file), *self.options, "-json"]
        if self.name == RUN:
            arguments.append(f"-trace={self.trace}")
        return arguments

    def refusal(self, error: str) -> Refused:
        """The exception for the output on stderr of a command that has failed."""
        subject = "trace" if self.name == JUDGE else "scenario"
        line = error.partition("\n")[0].replace(f" {self.trace}", "")
        return Refused(line.replace(f"{self.file}:", f"the {subject}:"))


def search_command(wish: dict[str, Any], folder: str) -> SearchCommand:
    """The command for `{"search": "shrink", "scenario": "name: …", "seed": "7", "mutant": ""}`.

    `{"search": "judge", "trace": "…"}` checks whether the requests in a trace are linearizable. The files of the
    command are in `folder`. Raises Refused.
    """
    search, scenario, seed, mutant = (str(wish.get(key, "")) for key in ("search", "scenario", "seed", "mutant"))
    if search not in (*COMMANDS, JUDGE):
        raise Refused(f"what can be played is {', '.join(COMMANDS)}")
    file = Path(folder, "scenario.yaml")
    if search == JUDGE:
        content = str(wish.get("trace", ""))
        options = []
    else:
        content = scenario
        options = [f"-seed={seed}", f"-mutant={mutant}"]
    file.write_bytes(content.encode(errors="backslashreplace"))
    return SearchCommand(search, file, options)
