"""The Web Worker's entry point on a static site. It runs commands and the grader without threads or processes."""

import json
from contextlib import redirect_stderr, redirect_stdout
from io import StringIO
from tempfile import TemporaryDirectory
from typing import Any

from raftsim.web.search_commands import RUN, search_command
from raftsim.web.static_site.live_cluster import LiveCluster, Send, send_result

__all__ = ["OwnRaft", "Searches", "start_cluster"]  # worker.mjs calls one of these.


def start_cluster(nodes: int, seed: int, send: Send) -> LiveCluster:
    from raftsim.cli.page.simulated_verdict import watch_verdict  # noqa: PLC0415 - the other workers don't need it

    return LiveCluster(nodes, seed, send, watch_verdict)


class Searches:
    """Runs the commands that the web UI's server would run in child processes.

    To stop a command, the web UI terminates the worker.
    """

    def request(self, _path: str, body: str, send: Send) -> None:
        send_result(lambda: _search(json.loads(body)), send)


class OwnRaft:
    """Tests a Raft implementation that the user writes in the web UI.

    `on_progress` is called frequently with a short progress message.
    """

    def __init__(self, on_progress: Send) -> None:
        from raftsim.grader.results.browser_editor import grade_source  # noqa: PLC0415 - a lazily loaded command

        self._check = grade_source
        self._on_progress = on_progress

    def request(self, _path: str, body: str, send: Send) -> None:
        send_result(lambda: self._check(**json.loads(body), progress=self._on_progress), send)


def _search(request: dict[str, Any]) -> str:
    """Run the command for a request and return its output, or the trace in the case of `run`.

    Raises Refused if the command fails.
    """
    from raftsim.cli.main import main  # noqa: PLC0415 - a lazily loaded command

    with (
        TemporaryDirectory() as directory,
        redirect_stdout(StringIO()) as output,
        redirect_stderr(StringIO()) as errors,
    ):
        command = search_command(request, directory)
        main(command.arguments)
        if not output.getvalue():
            raise command.refusal(errors.getvalue())
        return command.trace.read_text(encoding="utf-8") if command.name == RUN else output.getvalue()
