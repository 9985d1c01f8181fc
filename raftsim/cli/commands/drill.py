"""`raftsim drill`: injects a fault into a live cluster and grades the trainee's recovery."""

import os
import shlex
import time
from pathlib import Path
from secrets import randbelow
from typing import Final

import click

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.base.manual import guide_to
from raftsim.cli.arguments import scenario_completion
from raftsim.cli.arguments.go_style_options import command, number_option, option
from raftsim.cli.arguments.scenario_arguments import duration_option, on_option
from raftsim.cli.printing import drill_output
from raftsim.cli.printing.cluster_output import name_options
from raftsim.cli.printing.drill_output import debrief_lines, say, show_alert
from raftsim.cli.printing.tables import show_json
from raftsim.cli.printing.terminal import Style
from raftsim.cli.signals import unwind_on_signals
from raftsim.local_cluster.cluster import LocalCluster, owner_of
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.history import read_history
from raftsim.local_cluster.port_conflicts import are_ports_available
from raftsim.local_cluster.state_dir import cluster_dir
from raftsim.network.addresses import HTTP_PORT, RPC_PORT
from raftsim.ops.drill import session as drills
from raftsim.ops.drill.debrief import debrief
from raftsim.ops.drill.session import MARK, Drill, DrillRecord, available_drills, first_address
from raftsim.scenario import titles
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.library import find
from raftsim.scenario.live.live_target import spec_of
from raftsim.scenario.live.on_product import on_product, product_of
from raftsim.scenario.live.premises import unmet_premises
from raftsim.scenario.load_by_name import load_all
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.run_options import MAX_SEED

RECOVERED: Final = 0
NOT_RECOVERED: Final = 1
UNREACHABLE: Final = 4
MAX_LIMIT_S: Final = 24 * 3600.0
_GENERAL_GUIDE: Final = "something-is-wrong"


@command(
    "drill",
    ("Practice on a random outage", "raftsim drill"),
    ("Practice on a specific outage, with ten minutes to recover", "raftsim drill lost-quorum -limit=10m"),
    ("Practice on real Consul servers, using the Consul CLI", "raftsim drill remove-dead-peer -on=consul"),
    usage_code=BAD_INPUT,
)
@click.argument("scenario", required=False, shell_complete=scenario_completion.scenarios)
@on_option
@option("limit", value="DURATION", default="15m", help="The time limit for recovery.")
@number_option("seed", 0, MAX_SEED, help="Reproduce an earlier drill's fault and timing. Default: random.")
@option(
    "http-port",
    value="PORT",
    type=int,
    help=f"The first HTTP port, or 0 for any free ports. Default: {HTTP_PORT}, unless it's in use.",
)
@option(
    "rpc-port",
    value="PORT",
    type=int,
    help=f"The first port for peer traffic, or 0 for any free ports. Default: {RPC_PORT}, unless it's in use.",
)
@option("json", dest="as_json", help="Output the result as JSON.")
def drill(
    *,
    scenario: str | None,
    on: str,
    limit: str,
    seed: int | None,
    http_port: int | None,
    rpc_port: int | None,
    as_json: bool,
) -> int:
    """Practice recovering a cluster from an outage, and get a grade.

    The drill starts a cluster and, a few seconds later, injects the scenario's fault. It announces the outage but not
    the cause. Diagnose and fix the problem from another terminal, using the operator commands and 'raftsim cluster'.
    The drill shows your progress, and ends with a debrief once the cluster has a leader, accepts writes, and every peer
    is following the leader. If you omit SCENARIO, raftsim picks lost-quorum, remove-dead-peer, or leader-isolated.

    You start with an A and lose one grade for each of the following: taking more than a minute to start investigating,
    taking more than five minutes to recover, and running a command that's rejected or causes harm. If the cluster
    doesn't recover, you get an F.

    The exit code is 0 if the cluster recovered, 1 if it didn't, 2 for invalid input, 4 if the cluster can't be started,
    and 130 after Ctrl-C, which also deletes the cluster.
    """
    limit_s = duration_option("limit", limit, MAX_LIMIT_S)
    seed = randbelow(1 << 32) if seed is None else seed
    loaded = on_product(_load_drill(scenario or drills.DRILLS[seed % len(drills.DRILLS)], on), on)
    if scenario is None:
        repeat_command = f"raftsim drill {loaded.name} -seed={seed}"
        if on:
            repeat_command += f" -on={shlex.quote(on)}"
        say(f"Selected drill: {loaded.name}. To repeat it, run:", repeat_command)
    unwind_on_signals()
    try:
        drills.cut_before_repair(loaded, 0.0)  # reject an unsuitable scenario before choosing ports for it
        _warn_about_premises(loaded)
        http_port, rpc_port = _choose_ports(loaded, http_port, rpc_port)
        with drills.drill(loaded, seed, _directory(http_port), http_port, rpc_port) as running:
            record, gave_up = _run_drill(running, loaded, limit, limit_s)
            _show_debrief(running, loaded, record, seed, as_json=as_json)
            if gave_up:
                raise KeyboardInterrupt
            return NOT_RECOVERED if record.repaired_at is None else RECOVERED
    except drills.NoDrill as error:
        raise _invalid_drill(str(error), on) from None
    except ClusterError as error:
        raise Failure(str(error), code=UNREACHABLE) from None


def _load_drill(scenario: str, on: str) -> Scenario:
    """Load the scenario with this name or path.

    Raises Failure, listing the available drills, if the scenario doesn't exist.
    """
    try:
        find(scenario)
    except BadScenario as error:
        raise _invalid_drill(f"{scenario}: {error.summary()}", on) from None
    (loaded,) = load_all([scenario], live=False)
    return loaded


def _invalid_drill(reason: str, on: str) -> Failure:
    return Failure(f"{reason}\nAvailable drills: {', '.join(available_drills(on))}", code=BAD_INPUT)


def _warn_about_premises(scenario: Scenario) -> None:
    """Say how a product differs from the scenario. The drill still runs, because it only grades the repair."""
    if scenario.on and (differences := "; ".join(unmet_premises(scenario))):
        say(f"This drill may not behave as the scenario describes: {differences}.", style=Style.WARNING)


def _choose_ports(scenario: Scenario, http_port: int | None, rpc_port: int | None) -> tuple[int, int]:
    """Fill in the ports that weren't specified: the default ports if they're available, and otherwise any free ones."""
    servers = spec_of(scenario).nodes
    wanted = [default for default, given in ((HTTP_PORT, http_port), (RPC_PORT, rpc_port)) if given is None]
    has_other_drill = http_port is None and owner_of(_directory(HTTP_PORT)) is not None
    are_taken = has_other_drill or not all(are_ports_available(port, servers) for port in wanted)
    if are_taken:
        say("The default ports are in use, so this drill uses free ones.")
    default_http, default_rpc = (0, 0) if are_taken else (HTTP_PORT, RPC_PORT)
    return default_http if http_port is None else http_port, default_rpc if rpc_port is None else rpc_port


def _directory(http_port: int) -> Path:
    return cluster_dir(f"drill-{http_port or os.getpid()}")


def _run_drill(running: Drill, scenario: Scenario, limit: str, limit_s: float) -> tuple[DrillRecord, bool]:
    """Run the drill until it ends. Return what happened and whether the trainee gave up."""
    drill_output.show_goal(len(running.cluster.nodes), limit)
    drill_output.say("Press Ctrl-C to give up.")
    record = running.inject_faults()
    try:
        _announce_outage(running.cluster, scenario)
        with drill_output.progress_display(limit_s) as report:
            running.wait(record, limit_s, report)
    except KeyboardInterrupt:
        return record, True
    if record.repaired_at is None:
        drill_output.say("Time is up.", style=Style.BAD)
    return record, False


def _announce_outage(cluster: LocalCluster, scenario: Scenario) -> None:
    commands = ["raftsim why", " ".join(["raftsim cluster status", *name_options(cluster.directory)])]
    if program := cluster.plan.spec.program:
        commands.append(product_of(program).members)
    show_alert(cluster.environment(first_address(cluster)), *commands)
    say("If you get stuck, read the guide:", f"raftsim guide {guide_to(scenario.name) or _GENERAL_GUIDE}")


def _show_debrief(running: Drill, scenario: Scenario, record: DrillRecord, seed: int, *, as_json: bool) -> None:
    cluster = running.cluster
    result = debrief(
        record,
        read_history(cluster.directory, cluster.plan),
        time.time(),
        MARK,
        unseen=scenario.cluster.product.title if scenario.on else "",
    )
    if as_json:
        show_json({"schema": "raftsim.drill/1", "scenario": scenario.name, "seed": seed, **result.plain()})
        return
    print("\n".join(debrief_lines(scenario.name, titles.title(scenario), result)), end="\n\n", flush=True)
    say("To learn more about this kind of outage, run:", f"raftsim guide {guide_to(scenario.name) or _GENERAL_GUIDE}")
