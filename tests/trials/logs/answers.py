"""Run `raftsim explain -json` on an outage's logs: first on all of them together, then on each one alone."""

import io
import json
import tempfile
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path

from raftsim.cli.main import main
from tests.trials.logs.grader import Answer
from tests.trials.logs.outage import Outage, log_name


def explain_all_ways(outage: Outage) -> list[Answer]:
    # The logs are copied so that raftsim can't see the record, or any other file next to them.
    with tempfile.TemporaryDirectory(prefix="raftsim-trial-logs-") as directory:
        paths = [Path(directory, log_name(name)) for name in outage.record.cluster.names]
        for path, log in zip(paths, outage.logs, strict=True):
            path.write_bytes(log.encode())
        selections = [outage.everyone]
        if len(paths) > 1:
            selections += [{server} for server in sorted(outage.everyone)]
        return [_explain(paths, servers) for servers in selections]


def _explain(paths: list[Path], servers: set[int]) -> Answer:
    output, errors = io.StringIO(), io.StringIO()
    with redirect_stdout(output), redirect_stderr(errors):
        exit_code = main(["explain", "-json", *(str(paths[server]) for server in sorted(servers))])
    if exit_code != 0:
        return Answer(servers, None, f"exit code {exit_code}: {errors.getvalue().strip()}")
    return Answer(servers, json.loads(output.getvalue()))
