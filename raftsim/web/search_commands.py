"""Build the command lines for the `search` action, and adapt their errors for the web UI.

The Web Worker imports this module, so it must not start processes. Pyodide lacks the modules needed for that.
"""

from pathlib import Path
from typing import Any, Final, NamedTuple

from raftsim.base.errors import Refused

RUN: Final = "run"
JUDGE: Final = "judge"
COMMANDS: Final = ("inevitable", "shrink", RUN)


class SearchCommand(NamedTuple):
    """A command that reads `file` (a scenario or a trace) and prints a JSON object.

    The `run` command also writes the file `trace`, which is sent as the response instead.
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
        """Convert a failed command's stderr into an exception."""
        subject = "trace" if self.name == JUDGE else "scenario"
        line = error.partition("\n")[0].replace(f" to {self.trace}", "").replace(f" {self.trace}", "")
        return Refused(line.replace(f"{self.file}:", f"the {subject}:"))


def search_command(request: dict[str, Any], directory: str) -> SearchCommand:
    """Build the command for a `search` request.

    A typical request is `{"search": "shrink", "scenario": "name: …", "seed": "7", "mutant": ""}`.
    `{"search": "judge", "trace": "…"}` checks whether the client history in a trace is linearizable. The command's
    files go in `directory`. Raises Refused for an unknown search.
    """
    search, scenario, seed, mutant = (str(request.get(key, "")) for key in ("search", "scenario", "seed", "mutant"))
    if search not in (*COMMANDS, JUDGE):
        raise Refused(f"unknown search {search!r}; expected one of: {', '.join(COMMANDS)}")
    file = Path(directory, "scenario.yaml")
    if search == JUDGE:
        content = str(request.get("trace", ""))
        options = []
    else:
        content = scenario
        options = [f"-seed={seed}", f"-mutant={mutant}"]
    file.write_bytes(content.encode(errors="backslashreplace"))
    return SearchCommand(search, file, options)
