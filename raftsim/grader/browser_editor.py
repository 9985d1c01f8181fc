"""Tests the implementation that a user writes in the web UI's editor. This code runs in a Web Worker."""

from __future__ import annotations

from collections.abc import Callable
from io import StringIO
from pathlib import Path
from typing import Any, Final

from raftsim.grader.implementation import BadImplementation
from raftsim.grader.judgement import judge
from raftsim.grader.program_process import MAX_PRINTED
from raftsim.grader.run import Options
from raftsim.grader.sweep_subject import UserRaft

FILE: Final = "my_raft.py"
SEEDS: Final = 200  # as many as the command plays
_TRACE: Final = "run.jsonl"


def judge_text(text: str, only: str, progress: Callable[[str], None]) -> dict[str, Any]:
    """The output of `raftsim test -json` for this source, with the text of a `trace`, and what the code `printed` last.

    The trace is of the shortest run that fails, or of the first run. `{"error": …}` if the source cannot be used.
    Writes files into the working folder. A process calls this once, as the command does: it keeps the user's modules.
    """
    Path(FILE).write_text(text, encoding="utf-8")
    printed = StringIO()
    try:
        judgement = judge(UserRaft(FILE, Options(only=only)), range(SEEDS), progress)
        run = judgement.record(_TRACE, printed)
    except BadImplementation as bad:
        return {"error": str(bad)}
    trace = Path(_TRACE).read_text(encoding="utf-8")
    return {**judgement.document(run), "trace": trace, "printed": printed.getvalue()[-MAX_PRINTED:]}
