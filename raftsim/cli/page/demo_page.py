"""The web page that `raftsim demo` serves beside its servers, real or simulated."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from raftsim.scenario.model.scenario_model import Scenario
    from raftsim.scenario.runner import Play
    from raftsim.scenario.steps.run_report import Report
    from raftsim.web.page_actions import Clock, StepRunner, TimeTravel
    from raftsim.web.page_server import Feed


@contextmanager
def serve_page(
    feed: Feed, runner: StepRunner | None = None, clock: Clock | None = None, past: TimeTravel | None = None
) -> Iterator[str]:
    """Serve the page and yield its address.

    The page shows the events of `feed`. Its buttons run steps through `runner`, stop time through `clock`, and go
    back through `past`.
    """
    from raftsim.agent.process import DeferredSignals
    from raftsim.cli.page.background_commands import BackgroundCommands
    from raftsim.web.page_server import PageServer

    search = BackgroundCommands() if runner else None  # they search the steps that users took through the runner
    server = PageServer(0, feed=feed, runner=runner, tour=play, clock=clock, past=past, search=search)
    with ExitStack() as stack:
        with DeferredSignals():  # a signal while a thread starts can leave a lock of Python closed
            stack.enter_context(server)
        yield server.url


def protocol_line(raft_protocol: int) -> str:
    """The raft protocol of a demo's servers, and how to get the other one."""
    if raft_protocol == 2:
        return "==> Raft protocol 2: the ID of a server is its address. Protocol 3, as in Nomad: -raft-protocol=3"
    return "==> Raft protocol 3, as in Nomad: the ID of a server is a UUID. Protocol 2: -raft-protocol=2"


def print_stopping() -> None:
    """Tell the user that the demo stops after Ctrl-C."""
    print("==> Stopping...", flush=True)
    # CPython notes a KeyboardInterrupt inside exec(), which dataclasses call, and would end by SIGINT at its exit.
    eval("0")  # clears that note


# Plays the runs of the guided tour, of its decisions and of the bundled lectures.

LECTURES: Final = "lectures"  # a group of scenarios
TOUR: Final = Path(__file__).parent / "tour"  # scenarios that only the page plays
WRONG: Final = ("decide-vote/any-log-gets-the-vote", "decide-append/any-append-cuts", "decide-commit/commit-prior-term")
EARLIER: Final = (  # runs of the tour of 0.2.0, to which links may lead
    "delayed-append",
    "delayed-append/any-append-cuts",
    "figure-8",
    "figure-8/commit-prior-term",
    "leader-isolated",
    "lectures/figure-8/any-log-gets-the-vote",
    "lectures/figure-8/commit-prior-term",
    "remove-dead-peer",
    "split-vote",
)
MEANWHILE: Final = "leader-crash"  # plays while a browser loads its cluster


def run_names() -> list[str]:
    """The names of all runs that the page can ask for."""
    from raftsim.scenario.library import groups

    return sorted({MEANWHILE, *WRONG, *EARLIER, *(path.stem for path in TOUR.glob("*.yaml")), *groups()[LECTURES]})


@cache
def play(name: str) -> bytes | None:
    """The trace of a run, None if there is no such one. Raises OSError if the trace cannot be written."""
    from raftsim.base.data_files import shipped
    from raftsim.cli.runs.scenario_arguments import LECTURE_SEED
    from raftsim.scenario.language.load import load
    from raftsim.scenario.library import FOLDER
    from raftsim.scenario.runner import play_simulated, play_traced

    if name not in run_names():
        return None
    scenario, mutant = name.rsplit("/", 1) if "/" in name.removeprefix(f"{LECTURES}/") else (name, "")
    file = f"{scenario}.yaml"
    path = TOUR / file if (TOUR / file).exists() else shipped(FOLDER) / file
    loaded = replace(load(str(path)), file=file)  # a site shows no path of this machine
    player = _playing_on(mutant) if mutant else play_simulated
    with TemporaryDirectory(prefix="raftsim-tour-") as directory:
        trace = Path(directory) / "run.jsonl"
        play_traced(loaded, LECTURE_SEED, lambda _: None, str(trace), player, mutant)
        return trace.read_bytes()


def _playing_on(mutant: str) -> Play:
    """Plays a run with a planted bug beyond its violation, to show the consequences. The report has the violation."""
    from raftsim.bughunt.mutants.run_with_mutant import Planted, player_in

    copy = Planted(mutant)  # never closed, so no other run gets this copy

    def play_twice(scenario: Scenario, seed: int, *others: Any, **named: Any) -> Report:
        report = player_in(copy)(scenario, seed, lambda _: None)
        copy.module("scenario.simulated.sim_target").SimTarget.stops_at_violation = False
        player_in(copy)(scenario, seed, *others, **named)
        return report

    return play_twice
