"""The web page that `raftsim demo` serves beside its servers, real or simulated."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING

from raftsim.cli.page.play_tour import play

if TYPE_CHECKING:
    from raftsim.web.cluster_control import Clock, StepRunner, TimeTravel
    from raftsim.web.page_server import Feed


@contextmanager
def serve_page(
    feed: Feed, runner: StepRunner | None = None, clock: Clock | None = None, past: TimeTravel | None = None
) -> Iterator[str]:
    """Serve the page and yield its address.

    The page shows the events of `feed`. Its buttons run steps through `runner`, stop time through `clock`, and go
    back through `past`.
    """
    from raftsim.agent.deferred_signals import DeferredSignals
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
