"""Test the implementation that a user writes in the web UI's editor. This code runs in a Web Worker."""

from collections.abc import Callable
from io import StringIO
from pathlib import Path
from typing import Any, Final

from raftsim.grader.loading.implementation import BadImplementation
from raftsim.grader.loading.program_process import MAX_PRINTED
from raftsim.grader.results.grading import grade
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.run import Options

FILE: Final = "my_raft.py"
SEEDS: Final = 200  # same as the default for `raftsim test`
_TRACE: Final = "run.jsonl"


def grade_source(text: str, only: str, progress: Callable[[str], None]) -> dict[str, Any]:
    """Test the source code in `text` and return the same result as `raftsim test -json`, with two extra keys.

    `trace` holds the trace of the shortest failing run, or of the first run if none failed. `printed` holds the tail of
    the code's output. If the source can't be tested, the result is `{"error": …}` instead.

    This writes files to the working directory. Call it only once per process, as the command does, because the user's
    modules stay loaded.
    """
    Path(FILE).write_text(text, encoding="utf-8")
    printed = StringIO()
    try:
        result = grade(UserRaft(FILE, Options(only=only)), range(SEEDS), progress)
        run = result.record(_TRACE, printed)
    except BadImplementation as error:
        return {"error": str(error)}
    trace = Path(_TRACE).read_text(encoding="utf-8")
    return {**result.document(run), "trace": trace, "printed": printed.getvalue()[-MAX_PRINTED:]}
