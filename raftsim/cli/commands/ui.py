"""`raftsim ui`: shows a local cluster, recorded runs, or real server logs in the browser."""

from pathlib import Path
from threading import Event

import click

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.cli.arguments.file_arguments import bad_traces
from raftsim.cli.arguments.go_style_options import command, number_option, option
from raftsim.cli.arguments.log_files import are_logs
from raftsim.cli.commands.cluster_shared import name_option
from raftsim.cli.commands.ui_attach import attach_to_cluster
from raftsim.cli.log_analysis import explain_logs
from raftsim.cli.page.background_commands import BackgroundCommands
from raftsim.cli.page.tour_traces import tour_trace
from raftsim.cli.printing.tables import show_hint
from raftsim.local_cluster.state_dir import cluster_names
from raftsim.ops.logs.timeline_page import page
from raftsim.trace.file import TraceReader
from raftsim.web.page_server import PageServer


@command(
    "ui",
    ("Take the guided tour of Raft", "raftsim ui"),
    ("Watch and break a cluster from 'raftsim cluster start'", "raftsim ui -attach"),
    ("View a run recorded with -trace", "raftsim ui figure-8.jsonl.gz"),
    ("Compare two runs, starting at the first difference", "raftsim ui monday.jsonl.gz tuesday.jsonl.gz"),
    ("View the incidents in real server logs", "raftsim ui nomad-a.log nomad-b.log"),
    ("Serve the web UI on a specific port", "raftsim ui -port=8080"),
    usage_code=BAD_INPUT,
)
@click.argument("files", metavar="[TRACE [OTHER] | LOG...]", nargs=-1, type=click.Path(allow_dash=True))
@option("attach", help="Show a local cluster in the dashboard and the web UI.")
@name_option
@option("plain", help="With -attach, print one line per event instead of showing the dashboard.")
@number_option("port", 0, 65535, value="PORT", default=0, help="The port to listen on. Default: any free port.")
def ui(*, files: tuple[str, ...], attach: bool, name: str | None, plain: bool, port: int) -> None:
    """Watch a local cluster or a recorded run.

    With -attach or -name, this opens the dashboard and the web UI of 'raftsim demo' on an existing local cluster.
    Quitting leaves the cluster running, and several terminals can attach at once.

    You can inspect the servers, messages, and logs at any point in the run. TRACE is a file written by 'raftsim run
    -trace'. If you omit it, the web UI shows a guided tour of Raft. If you also pass OTHER, it compares the two runs,
    starting at the first event that differs. If you pass server logs, it shows the analysis from 'raftsim explain' on a
    timeline.

    The web UI is served on 127.0.0.1 until you press Ctrl-C. Nothing is sent to other hosts.
    """
    if attach or name is not None:
        if files:
            click.get_current_context().fail("can't show a file and a cluster together; to name a cluster, use -name")
        attach_to_cluster(name, plain=plain, port=port)
        return
    if plain:
        click.get_current_context().fail("-plain requires -attach")
    document = None
    if files and are_logs(files):
        document = page(*explain_logs(files))
        files = ()
    if len(files) > 2:
        click.get_current_context().fail("the web UI can compare at most two traces")
    for path in files:
        with bad_traces(), TraceReader(path):
            pass  # Opening the trace validates its header. The web UI reads the rest.
    trace = Path(files[0]) if files else None
    other = Path(files[1]) if len(files) > 1 else None
    try:
        server = PageServer(port, trace, tour=tour_trace, other=other, search=BackgroundCommands(), document=document)
    except OSError as error:
        raise Failure(f"can't listen on 127.0.0.1:{port}: {error.strerror}") from None
    with server:
        print(f"==> Open {server.url}\n==> Press Ctrl-C to stop.", flush=True)
        if not (files or document) and cluster_names():
            show_hint("this is the guided tour. To see a local cluster instead, run:\n    raftsim ui -attach")
        Event().wait()
