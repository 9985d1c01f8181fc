"""`raftsim version`: prints the version."""

import sys

from raftsim import __version__
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.compiled_form import active_build
from raftsim.cli.printing.tables import show_json


@command(
    "version",
    ("Print the version", "raftsim version"),
    ("Get the version in a script", "raftsim version -json"),
    ignores_arguments=True,
)
@option("json", dest="as_json", help="Output the version as JSON.")
def version(*, as_json: bool) -> None:
    """Print the raftsim version.

    The output also shows whether simulations use the compiled build or pure Python.
    """
    if as_json:
        show_json({"Version": __version__, "Simulations": active_build()})
    else:
        print(f"raftsim v{__version__}", flush=True)
        # Use stderr, because scripts compare stdout with a version string.
        print(f"Simulations: {active_build()}", file=sys.stderr)
