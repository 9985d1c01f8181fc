"""In generated broken clusters, every display has the same verdict, which is true, and whose next step repairs them.

For other seeds, set VERDICT_SEEDS to a range such as 100-129. With -rP, pytest shows how many comparisons each seed
needed, and whether its verdict left the write's outcome unknown.
"""

import json
import os
import re
import shlex
import subprocess
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path

import pytest

from raftsim.agent.process import DEAD, RUNNING
from raftsim.faults.catalog import STEP_FAULTS
from raftsim.ops.why.local_paths import without_local_paths
from tests.cli.pseudo_terminal import PseudoTerminal
from tests.cli.terminal import COMMAND, run_on_terminal
from tests.ops.why.following.broken_clusters import COMMANDS, BrokenCluster, broken_cluster
from tests.polling import TimedOut, wait_until

pytestmark = [pytest.mark.integration, pytest.mark.live]

CI_SEEDS = (0, 1)  # a stopped cluster that needs a recovery, and a failing disk beside a paused server
MAX_STEPS = 8
ATTEMPTS = 3
SETTLE_S = 20


def seeds():
    if chosen := os.environ.get("VERDICT_SEEDS"):
        first, _, last = chosen.partition("-")
        return range(int(first), int(last or first) + 1)
    return [pytest.param(seed, marks=[] if seed in CI_SEEDS else [pytest.mark.soak]) for seed in range(20)]


def why(site: BrokenCluster) -> dict:
    document = json.loads(site.raftsim("why -json").out)
    site.transcript.append(f"{document['Verdict']}\nnext: {document['Next']}")
    return document


def headline_of(document: dict) -> str:
    return document["Verdict"].partition(". ")[0].removesuffix(".")


def command_of(document: dict) -> str:
    return (document["Next"] or {}).get("Command", "")


def status_page(site: BrokenCluster) -> dict | None:
    cluster = site.cluster
    node = next(node for node in cluster.nodes.values() if node.state() == RUNNING)
    return node.exchange("/ui/verdict", None, cluster.credentials)["verdict"]


def web_ui(terminal: PseudoTerminal) -> dict | None:
    """Fetch the verdict as the page does, from the process that also draws the dashboard."""
    port = wait_until(lambda: re.search(r"127\.0\.0\.1:(\d+)/ui/\?live", terminal.text), within_s=SETTLE_S)[1]
    with closing(HTTPConnection("127.0.0.1", int(port), timeout=SETTLE_S)) as connection:
        connection.request("GET", "/ui/verdict")
        return json.load(connection.getresponse())["verdict"]


@contextmanager
def dashboard(site: BrokenCluster) -> Iterator[PseudoTerminal]:
    with PseudoTerminal([*COMMAND, "ui", "-attach", "-port=0"], columns=200, rows=40, **site.variables) as terminal:
        yield terminal


def screens_that_disagree(site: BrokenCluster, document: dict, terminal: PseudoTerminal) -> list[str]:
    verdicts = {"web UI": web_ui(terminal)}
    if any(node.state() == RUNNING for node in site.cluster.nodes.values()):
        verdicts["status page"] = status_page(site)
    public_command = without_local_paths({"command": command_of(document)}, site.cluster.directory)["command"]
    expected = headline_of(document), document["Tolerance"], public_command
    problems = [
        f"{name}: {verdict}"
        for name, verdict in verdicts.items()
        if not verdict
        or (verdict["headline"], verdict["tolerance"], (verdict["next"] or {}).get("command", "")) != expected
    ]
    return problems if headline_of(document) in terminal.text else [*problems, f"dashboard: {terminal.lines[0]}"]


def disagreements(site: BrokenCluster, document: dict, terminal: PseudoTerminal) -> list[str]:
    """Keep reading the screens, as an open page does, because a verdict takes a few rounds to settle."""
    _, status = run_on_terminal("cluster", "status", **site.variables)
    if headline_of(document) not in status or command_of(document) not in status:
        return [f"cluster status: {status}"]
    try:
        wait_until(lambda: not screens_that_disagree(site, document, terminal), within_s=SETTLE_S, interval_s=0.3)
    except TimedOut:
        return screens_that_disagree(site, document, terminal)
    return []


def raft_state(site: BrokenCluster) -> list[tuple]:
    """Return what the servers say about themselves, without any diagnosis."""
    return [(status.process, status.role, status.term) for status in site.cluster.status()]


def check_displays(site: BrokenCluster) -> tuple[dict, int]:
    """Return the document that every display agrees with, and the number of comparisons.

    The displays aren't read at the same moment, and some faults keep causing elections. So a comparison is repeated,
    but only if a server's process, role, or term changed during it.
    """
    with dashboard(site) as terminal:
        for attempt in range(1, ATTEMPTS + 1):
            before = raft_state(site)
            document = why(site)
            if not (problems := disagreements(site, document, terminal)):
                return document, attempt
            site.transcript += problems
            assert raft_state(site) != before, "the displays disagree about a cluster that didn't change"
    raise AssertionError("the displays never agreed")


def check_with_write(site: BrokenCluster, document: dict) -> None:
    succeeded = site.write_succeeds()
    site.transcript.append(f"the write {'succeeded' if succeeded else 'failed'}")
    if document["Writable"] == "unknown":
        assert site.leaves_writes_to_chance, "every fault has a definite effect, so the verdict must know it"
        assert document["Health"] != "healthy"
    else:
        assert document["Writable"] == ("yes" if succeeded else "no")


def run_command(site: BrokenCluster, line: str) -> None:
    for command in line.split(" && "):
        if not command.startswith("raftsim "):
            subprocess.run(shlex.split(command), check=True)
        elif site.raftsim(command.removeprefix("raftsim ")).code:
            return


@pytest.mark.timeout(600)
@pytest.mark.parametrize("seed", seeds())
def test_next_step_leads_back_to_health(seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("RAFTSIM_HOME", os.fspath(tmp_path))
    with broken_cluster(seed, tmp_path) as site:
        document, comparisons = check_displays(site)
        print(f"seed {seed}: {comparisons=}, writable={document['Writable']}")  # noqa: T201
        check_with_write(site, document)
        for _ in range(MAX_STEPS):
            if command := command_of(document):
                run_command(site, command)
                assert all(site.cluster.nodes[name].state() == DEAD for name in site.removed)
            document = why(site)
            if document["Health"] == "healthy":
                break
        assert document["Health"] == "healthy"
        assert site.write_succeeds()


def test_generator_has_every_fault_of_the_catalog() -> None:
    assert STEP_FAULTS.keys() <= COMMANDS.keys()
