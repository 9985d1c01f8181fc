"""`raftsim site`: exports the web UI as a static site."""

import gzip
import shlex
from collections.abc import Callable
from pathlib import Path

import click

from raftsim.base.errors import BAD_INPUT
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.page.tour_traces import tour_trace
from raftsim.cli.printing.progress import Progress
from raftsim.cli.printing.results import suggestion
from raftsim.web import tour_runs
from raftsim.web.static_site.output_directory import new_site
from raftsim.web.static_site.pyodide import add_live_cluster
from raftsim.web.static_site.site_page import site_page


@command(
    "site",
    ("Export the site to the public directory", "raftsim site public"),
    (
        "Include an interactive cluster (run 'npm install pyodide@314' first)",
        "raftsim site public -pyodide=node_modules/pyodide",
    ),
    usage_code=BAD_INPUT,
)
@click.argument("folder", metavar="DIR", type=click.Path(path_type=Path))
@option(
    "pyodide",
    value="DIR",
    type=click.Path(path_type=Path),
    help=(
        "Include an interactive cluster that's simulated in the browser. Specify the directory of the pyodide npm "
        "package."
    ),
)
def site(*, folder: Path, pyodide: Path | None) -> None:
    """Export the web UI as a static site.

    The site includes the guided tour, the lectures, and the decision exercises. You can serve it from any web host,
    under any path. It makes no requests to other hosts.

    DIR must be new, be empty, or contain a site from an earlier export, which is replaced. Hidden files are kept.
    """
    with Progress() as progress, new_site(folder) as staging:
        if pyodide is not None:
            add_live_cluster(staging, pyodide, progress.show)
        for name, body in site_page(live=pyodide is not None).items():
            (staging / name).write_bytes(body)
        _write_runs(staging, progress.show)
    print(f"Wrote a static site to {folder}")
    print(suggestion("To preview it, run", f"python3 -m http.server 0 -b 127.0.0.1 -d {shlex.quote(str(folder))}"))


def _write_runs(site: Path, show_progress: Callable[[str], None]) -> None:
    """Write a compressed trace for every run that the web UI can request."""
    runs = tour_runs.run_names()
    for number, name in enumerate(runs, 1):
        show_progress(f"simulating run {number} of {len(runs)}: {name}")
        trace = site / "tour" / f"{name}.jsonl.gz"
        trace.parent.mkdir(parents=True, exist_ok=True)
        trace.write_bytes(gzip.compress(tour_trace(name) or b"", compresslevel=9, mtime=0))
