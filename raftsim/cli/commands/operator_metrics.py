"""`raftsim operator metrics`: prints a server's metrics."""

import click

from raftsim.api_client.client import Client
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.printing.output_format import OutputFormat

_METRICS = "/v1/metrics"


@command(
    "metrics",
    ("Show a server's metrics", "raftsim operator metrics -pretty"),
    ("Show the metrics in Prometheus format", "raftsim operator metrics -format=prometheus"),
)
@option("pretty", help="Indent the response.")
@option(
    "format",
    value="prometheus",
    type=click.Choice(["prometheus"]),
    help="Use the Prometheus text format. The server must be running with telemetry.prometheus_metrics or -dev.",
)
@document_options("Output the metrics as JSON, indented by four spaces.")
@with_client("Error getting metrics")
def metrics(client: Client, *, pretty: bool, format: str | None, form: OutputFormat | None) -> None:
    """Print a server's metrics exactly as it returns them."""
    if form:
        form.show(client.read(_METRICS))
    else:
        print(client.text(_METRICS, format=format or "", pretty="true" if pretty else "").rstrip("\n"))
