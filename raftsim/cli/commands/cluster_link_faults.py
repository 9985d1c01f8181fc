"""`raftsim cluster partition` and `raftsim cluster link`: the scenario steps with those names, on a local cluster."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

import click

from raftsim.base.errors import Failure
from raftsim.cli.arguments import cluster_arguments
from raftsim.cli.arguments.fault_options import ALL, flag, given_options, key_option, parse_value, select_servers
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.commands.cluster_injection import attached_faults, inject, require_raftsim_servers, show_injected
from raftsim.cli.commands.cluster_shared import name_option, open_cluster, show_no_effect
from raftsim.faults.catalog import FAULTS
from raftsim.faults.fault import Needs
from raftsim.faults.kinds.links import ChangeLinks, ClogLinks, CutLinks
from raftsim.faults.partition_shapes import SHAPES, links_between_groups, with_unlisted
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_faults import link_faults
from raftsim.local_cluster.faults_in_effect import merged_links
from raftsim.local_cluster.injected_fault import InjectedFault
from raftsim.local_cluster.link_fault_groups import CUT
from raftsim.scenario.language.read_network import LINK
from raftsim.scenario.language.yaml_fields import Field

_PROPERTY_HELP: Final = {
    "delay": ("TIME", "Delay every message, as in 200ms. For jitter, pass a range, as in '[100ms, 300ms]'."),
    "loss": ("SHARE", "Drop this share of the messages, as in 10%."),
    "duplicate": ("SHARE", "Deliver this share of the messages twice."),
    "reorder": ("true|false", "Whether a varying -delay can reorder messages. Default: true."),
    "bandwidth": ("RATE", "Limit the bandwidth, as in 500kbit or 20mbit."),
    "queue_bytes": ("N", "Drop messages if this many bytes are waiting for -bandwidth. Default: 1 MiB."),
}
_QUALIFIES: Final = {"reorder": "delay", "queue_bytes": "bandwidth"}  # keys that have no effect on their own


@command(
    "partition",
    ("Separate the leader and n2 from the other servers", "raftsim cluster partition leader,n2"),
    ("Make three groups", "raftsim cluster partition n1 n2,n3 n4,n5"),
    ("Leave n2 as the only server that reaches both halves", "raftsim cluster partition bridge n2"),
    help=f"""Partition the network into groups of servers.

    Each GROUP is a server name, 'leader', 'follower', 'followers', or a comma-separated list. The servers that you
    don't list form one more group. Two servers can only communicate if they share a group. Clients can still reach
    every server.

    The first argument can also be one of the scenario language's shapes: {", ".join(SHAPES)}. The servers that you list
    after it take the shape's first positions.

    Partitions add up, and stay in effect across restarts, until you run 'raftsim cluster heal'.
    """,
)
@name_option
@click.argument("groups", metavar="GROUP...", nargs=-1, required=True, shell_complete=cluster_arguments.nodes)
def partition(*, name: str | None, groups: Sequence[str]) -> None:
    cluster = open_cluster(name)
    shape = SHAPES.get(groups[0])
    sides = with_unlisted([select_servers(cluster, group) for group in groups[bool(shape) :]], cluster.nodes)
    in_order = list(dict.fromkeys(server for side in sides for server in side))
    links = shape(in_order) if shape else links_between_groups(cluster.nodes, sides)
    if not links:
        show_no_effect("every server can still reach all the others")
        return
    if links <= {link for link, fault in link_faults(cluster).items() if fault == CUT}:
        show_no_effect("these links are already cut")
        return
    with attached_faults(cluster) as faults:
        inject(faults, CutLinks(frozenset(links)))
    cuts = merged_links(links, (("cut", ""),)) if shape else [InjectedFault("partition", tuple(sides))]
    show_injected(cluster, list(cuts))


def _property_options(function: Callable[..., None]) -> Callable[..., None]:
    for key in reversed(LINK):
        function = key_option(key, *_PROPERTY_HELP[key])(function)
    return function


@command(
    "link",
    ("Add latency to every link", "raftsim cluster link -delay=50ms"),
    ("Lose messages to and from n3", "raftsim cluster link n3 -both -loss=20%"),
    ("Cut one direction", "raftsim cluster link leader n2 -cut"),
)
@name_option
@click.argument("src", metavar="[FROM]", default=ALL, shell_complete=cluster_arguments.nodes)
@click.argument("dst", metavar="[TO]", default=ALL, shell_complete=cluster_arguments.nodes)
@option("both", help="Also change the opposite direction.")
@option("cut", help="Drop every message.")
@option("clog", value="TIME", help="Hold back the messages for this long, and then deliver them.")
@_property_options
def link(*, name: str | None, src: str, dst: str, both: bool, **options: str | bool | None) -> None:
    """Cut, delay, or degrade the links between servers.

    A link has one direction. FROM and TO are each a server name, 'leader', 'follower', 'followers', 'all', or a
    comma-separated list. Both default to 'all'. Clients aren't affected.

    Faults add up, and stay in effect across restarts, until you run 'raftsim cluster heal'.
    """
    given = given_options(options)
    cluster = open_cluster(name)
    properties = {key: text for key, text in given.items() if key in LINK}
    changes = {LINK[key][0]: parse_value(cluster, key, text, LINK[key][1]) for key, text in properties.items()}
    clog_s = parse_value(cluster, "clog", given["clog"], Field.duration_s) if "clog" in given else None
    _check_properties(cluster, properties)
    ends = [(select_servers(cluster, src), select_servers(cluster, dst))]
    ends += [ends[0][::-1]] if both else []
    links = frozenset((one, other) for ones, others in ends for one in ones for other in others if one != other)
    if not links:
        raise Failure("a link needs two different servers")
    with attached_faults(cluster) as faults:
        if "cut" in given:
            inject(faults, CutLinks(links))
        if clog_s is not None:
            inject(faults, ClogLinks(links, clog_s))
        if changes:
            values = {key: parse_value(cluster, key, text, Field.plain) for key, text in properties.items()}
            steps = [{"link": {"from": list(ones), "to": list(others), **values}} for ones, others in ends]
            inject(faults, ChangeLinks(links, changes), steps)
    show_injected(cluster, list(merged_links(set(links), tuple(given.items()))))


def _check_properties(cluster: LocalCluster, properties: Mapping[str, Any]) -> None:
    for key in properties:
        if key in _QUALIFIES and _QUALIFIES[key] not in properties:
            click.get_current_context().fail(f"{flag(key)} requires {flag(_QUALIFIES[key])}")
        if key in _QUALIFIES or (key in FAULTS and FAULTS[key].needs > Needs.ANY_SERVER):
            require_raftsim_servers(cluster, key)
