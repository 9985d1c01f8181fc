"""The subcommands of `raftsim cluster node` that are derived from the fault catalog, such as `slow` and `disk`."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final

import click

from raftsim.cli.arguments.fault_options import (
    SERVERS_HELP,
    Decorator,
    flag,
    given_options,
    key_option,
    parameter_option,
    parse_value,
    select_servers,
)
from raftsim.cli.arguments.go_style_options import command
from raftsim.cli.commands.cluster_injection import attached_faults, inject, log_steps, show_injected
from raftsim.cli.commands.cluster_shared import name_option, node_argument, open_cluster
from raftsim.faults.catalog import DISK_FAULTS, STEP_FAULTS
from raftsim.faults.fault import Needs, ServerFault
from raftsim.faults.kinds.disks import DiskFault
from raftsim.faults.parameters import REPAIR_KEY
from raftsim.faults.table import Repair
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.injected_fault import InjectedFault
from raftsim.local_cluster.log_corruption import restore_log
from raftsim.scenario.language.fault_parameters import parameter_reader, required_keys
from raftsim.scenario.language.write_faults import repair_step

_Kind = type[ServerFault[Any]]

_DISK_FAULTS: Final = {key: kind for key, kind in DISK_FAULTS.items() if kind.needs < Needs.SIMULATION}
_LASTS: Final = "Faults stay in effect across restarts, until you run 'raftsim cluster heal -all'."
_EXAMPLES: Final = {
    "clock": [("Run the leader's clock at half speed", "raftsim cluster node clock leader -rate=0.5")],
    "disk": [
        ("Stall the leader's disk", "raftsim cluster node disk leader -stall=forever"),
        ("Fill a disk, so that its server stops at the next write", "raftsim cluster node disk n2 -fill=0"),
    ],
    "slow": [
        ("Slow down a state machine", "raftsim cluster node slow n2 -apply=50ms"),
        ("Slow down a server's network instead", "raftsim cluster link n2 -both -delay=50ms"),
    ],
}


def __getattr__(verb: str) -> click.Command:
    """Return the command for a fault in the catalog. `Lazy` looks commands up as attributes."""
    if verb == DiskFault.name:
        return _disk_command()
    if verb not in STEP_FAULTS:
        raise AttributeError(verb)
    return _step_command(STEP_FAULTS[verb])


def _step_command(kind: _Kind) -> click.Command:
    def run(*, name: str | None, node: str, **options: str | None) -> None:
        given = given_options(options)
        for key in required_keys(kind.parameters(), kind.defaults()):
            if key not in given:
                click.get_current_context().fail(f"{flag(key)} is required")
        cluster = open_cluster(name)
        values = _values(cluster, kind, given)
        servers = select_servers(cluster, node)
        with attached_faults(cluster) as faults:
            for server in servers:
                inject(faults, kind(server, **values))
        show_injected(cluster, [InjectedFault(kind.name, (servers,), tuple(given.items()))])

    options = [parameter_option(parameter, kind.summary()) for parameter in kind.parameters().values()]
    return _declare(kind.name, kind.summary(), options, run)


def _disk_command() -> click.Command:
    def run(*, name: str | None, node: str, **options: str | bool | None) -> None:
        given = given_options(options)
        repairs = given.pop(REPAIR_KEY, None) is not None
        cluster = open_cluster(name)
        values = {_DISK_FAULTS[key]: _values(cluster, _DISK_FAULTS[key], given) for key in given}
        servers = select_servers(cluster, node)
        with attached_faults(cluster) as faults:
            for server in servers:
                if repairs:
                    restore_log(cluster.nodes[server])
                    faults.table.repair(DiskFault, server)
                    log_steps(cluster, server, [repair_step(Repair(DiskFault, server))])
                    print(f"Repaired {server}'s disk")
                for kind, arguments in values.items():
                    inject(faults, kind(server, **arguments))
        if given:
            show_injected(cluster, [InjectedFault(DiskFault.name, (servers,), tuple(given.items()))])

    options = [*map(_disk_option, _DISK_FAULTS.values()), key_option(REPAIR_KEY, "", "Clear the disk's faults.")]
    return _declare(DiskFault.name, "Inject or clear a disk fault.", options, run)


def _disk_option(kind: type[DiskFault[Any]]) -> Decorator:
    parameter = next(iter(kind.parameters().values()), None)
    return parameter_option(parameter, kind.summary()) if parameter else key_option(kind.key(), "", kind.summary())


def _values(cluster: LocalCluster, kind: _Kind, given: Mapping[str, str]) -> dict[str, object]:
    return {
        name: parse_value(cluster, parameter.key, given[parameter.key], parameter_reader(parameter))
        for name, parameter in kind.parameters().items()
        if parameter.key in given
    }


def _declare(verb: str, summary: str, options: Iterable[Decorator], run: Callable[..., None]) -> click.Command:
    for declare in reversed([name_option, node_argument, *options]):
        run = declare(run)
    return command(verb, *_EXAMPLES.get(verb, ()), help=f"{summary}\n\nNODE is {SERVERS_HELP}. {_LASTS}")(run)
