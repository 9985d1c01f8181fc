"""The Web Worker's entry point on a static site. It runs commands and the grader without threads or processes."""

from __future__ import annotations

import json
from contextlib import redirect_stderr, redirect_stdout
from io import StringIO
from tempfile import TemporaryDirectory
from typing import Any

from raftsim.web.search_commands import RUN, search_command
from raftsim.web.static_site.live_cluster import LiveCluster, Send, send_result

__all__ = ["LiveCluster", "OwnRaft", "Searches"]  # worker.mjs creates one of these


class Searches:
    """Runs the commands that a server of the page runs in processes. To stop a command, the page ends the worker."""

    def ask(self, _path: str, body: str, send: Send) -> None:
        send_result(lambda: _search(json.loads(body)), send)


class OwnRaft:
    """Tests the Raft that the user writes on the page. `tell` gets a few words about the progress, often."""

    def __init__(self, tell: Send) -> None:
        from raftsim.grader.browser_editor import judge_text

        self._judge = judge_text
        self._tell = tell

    def ask(self, _path: str, body: str, send: Send) -> None:
        send_result(lambda: self._judge(**json.loads(body), progress=self._tell), send)


def _search(wish: dict[str, Any]) -> str:
    """The output of the command for this wish, for `run` the trace. Raises Refused."""
    from raftsim.cli.main import main

    with TemporaryDirectory() as folder, redirect_stdout(StringIO()) as output, redirect_stderr(StringIO()) as errors:
        command = search_command(wish, folder)
        main(command.arguments)
        if not output.getvalue():
            raise command.refusal(errors.getvalue())
        return command.trace.read_text(encoding="utf-8") if command.name == RUN else output.getvalue()
