"""`raftsim twin`: models an existing cluster as a scenario file, using its API or saved CLI output."""

import re
import shlex
import sys
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

import click

from raftsim.api_client.client import Client, reported
from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.base.input import LimitExceeded
from raftsim.base.input.size import read_file_or_stdin
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.cluster_choice import chosen_cluster, given_options
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.arguments.output_files import OutputFiles, write_new
from raftsim.cli.printing.results import command_line
from raftsim.cli.printing.terminal import show
from raftsim.ops.twin.cluster_model import build_model
from raftsim.ops.twin.measured_delay import with_measured_delay
from raftsim.ops.twin.model_summary import describe_size, summary
from raftsim.ops.twin.twin_scenario import format_scenario
from raftsim.ops.why.query_cluster import query_cluster
from raftsim.products.find_cluster import identified
from raftsim.products.merge_outputs import merge
from raftsim.products.observed_cluster import Observed, Unreadable
from raftsim.products.read_output import decode, read_outputs
from raftsim.products.registry import PRODUCTS, any_title
from raftsim.scenario.language.load import parse
from raftsim.trace.sentences import printable

MAX_BYTES: Final = 4 << 20


@command(
    "twin",
    ("Model a running cluster", "raftsim twin -address=http://10.0.0.1:4646 -out=mine.yaml"),
    (f"Use saved output from {any_title()}", "raftsim twin peers.txt health.json -out=mine.yaml"),
    ("Read the output from a pipe", "consul operator raft list-peers | raftsim twin -"),
    ("Check a maintenance plan against the model", "raftsim plan mine.yaml -do='remove n2; stop n2'"),
    usage_code=BAD_INPUT,
)
@click.argument("file", nargs=-1, type=click.Path())
@option("out", value="FILE", default="", help="Write to FILE instead of standard output. FILE must not already exist.")
@option(
    "product",
    value="NAME",
    type=click.Choice(list(PRODUCTS)),
    help=f"The product to model, if its output doesn't identify it: {', '.join(PRODUCTS)}.",
)
@with_client(several=True)
def twin(clients: Sequence[Client], *, file: tuple[str, ...], out: str, product: str | None) -> None:
    """Model an existing cluster as a scenario file.

    Without FILE, raftsim queries the raftsim, Nomad, Consul, Vault, OpenBao, or etcd server at -address, which can also
    be a comma-separated list. If you omit -address, it uses the first of NOMAD_ADDR, CONSUL_HTTP_ADDR, VAULT_ADDR,
    BAO_ADDR, and ETCDCTL_ENDPOINTS that's set, along with that product's token and certificates. A raftsim server at
    the default address takes precedence over all but the first. All requests are read-only.

    With FILE, raftsim reads saved output and doesn't send any requests. A file can hold a whole terminal session, and
    several files are merged. These commands list the members, in any output format: 'operator raft list-peers',
    'operator autopilot health' or 'state', and 'etcdctl member list'. These show the servers' states: 'nomad server
    members', 'consul members', 'vault status', 'vault operator members', and etcdctl's 'endpoint status', 'endpoint
    health', and 'alarm list'. Without a list of members, the model has 'membership: unknown', and 'raftsim plan' can't
    tell whether a plan is safe.

    The scenario records each server's name, ID, address, voter status, and zone, as well as the leader, alarms, seals,
    and latencies. Anything that couldn't be determined is reported as an assumption.

    The exit code is 2 if a file can't be read, or if a line in its table of servers can't be parsed.
    """
    OutputFiles().add_new("out", out)
    outputs, source = (_read_files(file), ", ".join(file)) if file else _query(clients)
    try:
        cluster = merge(outputs)
        if product:
            cluster = replace(cluster, product=PRODUCTS[product].title, product_assumed=False)
        model = build_model(cluster)
    except Unreadable as error:
        raise Failure(f"The output from {printable(source)} {error}", code=BAD_INPUT) from None
    text = format_scenario(model, _name(out), source)
    first = parse(text, "").cluster.names[0]  # Parsing also ensures that an invalid scenario is never written.
    if not out:
        print(text, end="")
        show("\n".join(summary(model)), stream=sys.stderr)
        return
    write_new(out, text)
    show("\n".join([f"Wrote {out}: {describe_size(model)}", *summary(model)]))
    if not model.uncertainty:
        print("Check a maintenance plan:")
        print(command_line(f"raftsim plan {shlex.quote(out)} -do='stop {first}; start {first}'"))


def _name(file: str) -> str:
    return re.sub("[^a-z0-9]+", "-", Path(file).stem.lower()).strip("-")[:64] or "twin"


def _read_files(files: Sequence[str]) -> list[Observed]:
    """Parse the outputs in the files. An empty file is only a warning, because `alarm list` usually prints nothing."""
    outputs_by_file = {file: _read(file) for file in dict.fromkeys(files)}
    outputs = [output for file_outputs in outputs_by_file.values() for output in file_outputs]
    if not outputs:
        raise Failure(f"{printable(files[0])} is empty", code=BAD_INPUT)
    for file, file_outputs in outputs_by_file.items():
        if not file_outputs:
            print(f"Warning: {printable(file)} is empty.", file=sys.stderr)
    return outputs


def _read(file: str) -> list[Observed]:
    """Parse the outputs in a file, or in standard input if `file` is `-`. Raises Failure."""
    try:
        text = decode(read_file_or_stdin(file, MAX_BYTES))
        return [with_measured_delay(output) for output in read_outputs(text)] if text.strip() else []
    except OSError as error:
        raise Failure(f"can't read {printable(file)}: {error.strerror}", code=BAD_INPUT) from None
    except LimitExceeded as error:
        raise Failure(f"can't read {file}: {error}", code=BAD_INPUT) from None
    except Unreadable as error:
        raise Failure(f"{printable(file)} {error}", code=BAD_INPUT) from None


def _query(clients: Sequence[Client]) -> tuple[list[Observed], str]:
    """Query the servers, and return what they report about the cluster along with their addresses.

    Raises Failure if the cluster can't be read.
    """
    servers = chosen_cluster(clients)
    servers = servers if servers.product else identified(servers, given_options())
    with reported("Error reading the cluster"):
        try:
            return [with_measured_delay(part) for part in query_cluster(servers)], servers.address
        except Unreadable as error:
            raise Failure(f"The response from {servers.address} {error}") from None
