"""`raftsim twin`: models an existing cluster as a scenario file, using its API or saved CLI output."""

from __future__ import annotations

import re
import shlex
import sys
from collections.abc import Sequence
from contextlib import nullcontext
from pathlib import Path
from typing import Final

import click

from raftsim.api_client.client import Client, reported
from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.cluster_choice import chosen_cluster, given_options
from raftsim.cli.arguments.file_arguments import write_new
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.ops.twin.measured_delay import with_measured_delay
from raftsim.ops.twin.twin_scenario import summary, twin_of
from raftsim.ops.why.ask_cluster import ask_cluster
from raftsim.products.find_cluster import identified
from raftsim.products.observed_cluster import Observed, Unreadable, merge
from raftsim.products.read_output import decode, read_output
from raftsim.products.registry import any_title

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
@with_client(several=True)
def twin(clients: Sequence[Client], *, file: tuple[str, ...], out: str) -> None:
    """Model an existing cluster as a scenario file.

    Without FILE, raftsim queries the raftsim, Nomad, Consul, Vault, or etcd server at -address, which can also be a
    comma-separated list. If you omit -address, it uses the first of NOMAD_ADDR, CONSUL_HTTP_ADDR, VAULT_ADDR, and
    ETCDCTL_ENDPOINTS that's set, along with that product's token and certificates. A raftsim server at the default
    address takes precedence over the last three. All requests are read-only.

    With FILE, raftsim reads saved output and doesn't send any requests. It accepts the output of 'operator raft
    list-peers' (Nomad, Consul, or Vault), /v1/operator/raft/configuration, autopilot health or state, 'nomad server
    members', 'etcdctl member list', and 'etcdctl endpoint status'. If you pass several files from the same cluster,
    they're merged.

    The scenario records each server's name, ID, address, voter status, and zone, as well as the leader and the
    latencies. Anything that couldn't be determined gets a default value and is noted in a comment.

    The exit code is 2 if a file can't be read.
    """
    from raftsim.scenario.language.load import parse

    if file:
        outputs = [_read(name) for name in file]
        source = ", ".join(file)
    else:
        outputs, source = _query(clients)
    with failing(Unreadable, source, code=BAD_INPUT):
        cluster = merge(outputs)
        text = twin_of(cluster, _name(out), source)
    first = parse(text, "").cluster.names[0]  # Parsing also ensures that an invalid scenario is never written.
    if not out:
        print(text, end="")
        print(*summary(cluster), sep="\n", file=sys.stderr)
        return
    write_new(out, text)
    voters = sum(server.voter is not False for server in cluster.servers)
    print(f"Wrote {out}: {len(cluster.servers)} servers, {voters} with a vote.", *summary(cluster), sep="\n")
    print(f"Check a maintenance on it: raftsim plan {shlex.quote(out)} -do='stop {first}; start {first}'")


def _name(file: str) -> str:
    return re.sub("[^a-z0-9]+", "-", Path(file).stem.lower()).strip("-")[:64] or "twin"


def _read(file: str) -> Observed:
    """Parse the cluster described by a file, or by standard input if `file` is `-`.

    Raises Failure, including the file name, if it can't be read.
    """
    try:
        with nullcontext(sys.stdin.buffer) if file == "-" else Path(file).open("rb") as opened:
            data = opened.read(MAX_BYTES + 1)
        if len(data) > MAX_BYTES:
            raise Unreadable(f"is larger than {MAX_BYTES >> 20} MiB")
        return with_measured_delay(read_output(decode(data)))
    except OSError as error:
        raise Failure(f"can't read {file}: {error.strerror}", code=BAD_INPUT) from None
    except Unreadable as error:
        raise Failure(f"{file} {error}", code=BAD_INPUT) from None


def _query(clients: Sequence[Client]) -> tuple[list[Observed], str]:
    """Query the servers, and return what they report about the cluster along with their addresses.

    Raises Failure if the cluster can't be read.
    """
    servers = chosen_cluster(clients)
    servers = servers if servers.product else identified(servers, given_options())
    with reported("Error reading the cluster"):
        try:
            return [with_measured_delay(part) for part in ask_cluster(servers)], servers.address
        except Unreadable as error:
            raise Failure(f"The response from {servers.address} {error}") from None
