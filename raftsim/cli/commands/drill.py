"""`raftsim drill`: injects a fault into a live cluster and grades the trainee's recovery."""

from __future__ import annotations

import os
import shlex
import sys
import time
from secrets import randbelow
from typing import TYPE_CHECKING, Final

import click

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.cli.arguments import shell_completion
from raftsim.cli.arguments.go_style_options import command, number_option, option
from raftsim.cli.arguments.scenario_arguments import duration_option, on_option
from raftsim.cli.printing.tables import show_json
from raftsim.cli.signals import unwind_on_signals
from raftsim.scenario import titles
from raftsim.scenario.load_by_name import load_all
from raftsim.scenario.run_options import MAX_SEED

if TYPE_CHECKING:
    from raftsim.ops.drill.session import Drill, DrillRecord
    from raftsim.scenario.model.scenario_model import Scenario

RECOVERED: Final = 0
NOT_RECOVERED: Final = 1
UNREACHABLE: Final = 4
MAX_LIMIT_S: Final = 24 * 3600.0


@command(
    "drill",
    ("Practice on a random outage", "raftsim drill"),
    ("Practice on a specific outage, with ten minutes to recover", "raftsim drill lost-quorum -limit=10m"),
    ("Practice on real Consul servers, using the Consul CLI", "raftsim drill remove-dead-peer -on=consul"),
    usage_code=BAD_INPUT,
)
@click.argument("scenario", required=False, shell_complete=shell_completion.scenarios)
@on_option
@option("limit", value="DURATION", default="15m", help="The time limit for recovery.")
@number_option("seed", 0, MAX_SEED, help="Reproduce an earlier drill's fault and timing. Default: random.")
@option("http-port", value="PORT", type=int, default=4646, help="The first HTTP port, or 0 for any free ports.")
@option(
    "rpc-port", value="PORT", type=int, default=4647, help="The first port for peer traffic, or 0 for any free ports."
)
@option("json", dest="as_json", help="Output the result as JSON.")
def drill(
    *, scenario: str | None, on: str, limit: str, seed: int | None, http_port: int, rpc_port: int, as_json: bool
) -> int:
    """Practice recovering a cluster from an outage, and get a grade.

    The drill starts a cluster and, a few seconds later, injects the scenario's fault without warning. Diagnose and fix
    the problem from another terminal, using the operator commands and 'raftsim cluster'. The drill ends once the
    cluster has a leader, is serving clients, and every member is following the leader. If you omit SCENARIO, raftsim
    picks lost-quorum, remove-dead-peer, or leader-isolated.

    You start with an A and lose one grade for each of the following: taking more than a minute to start investigating,
    taking more than five minutes to recover, and running a command that's rejected or causes harm. If the cluster
    doesn't recover, you get an F.

    The exit code is 0 if the cluster recovered, 1 if it didn't, 2 for invalid input, 4 if the cluster can't be started,
    and 130 after Ctrl-C, which also deletes the cluster.
    """
    from raftsim.local_cluster.errors import ClusterError
    from raftsim.local_cluster.state_dir import cluster_dir
    from raftsim.ops.drill import session as drills
    from raftsim.scenario.live.on_product import on_product

    limit_s = duration_option("limit", limit, MAX_LIMIT_S)
    seed = randbelow(1 << 32) if seed is None else seed
    loaded = on_product(_load_drill(scenario or drills.DRILLS[seed % len(drills.DRILLS)], on), on)
    if scenario is None:
        repeat_command = f"raftsim drill {loaded.name} -seed={seed}"
        if on:
            repeat_command += f" -on={shlex.quote(on)}"
        print(f"==> Selected drill: {loaded.name}. To repeat it, run: {repeat_command}", file=sys.stderr)
    unwind_on_signals()
    try:
        directory = cluster_dir(f"drill-{http_port or os.getpid()}")
        with drills.drill(loaded, seed, directory, http_port, rpc_port) as running:
            _show_instructions(running, limit)
            course = running.inject_faults()
            running.wait(course, limit_s)
            return _show_debrief(running, loaded, course, seed, as_json=as_json)
    except drills.NoDrill as error:
        raise _invalid_drill(str(error), on) from None
    except ClusterError as error:
        raise Failure(str(error), code=UNREACHABLE) from None


def _load_drill(scenario: str, on: str) -> Scenario:
    """Load the scenario with this name or path.

    Raises Failure, listing the available drills, if the scenario doesn't exist.
    """
    from raftsim.scenario.language.problems import BadScenario
    from raftsim.scenario.library import find

    try:
        find(scenario)
    except BadScenario as error:
        raise _invalid_drill(f"{scenario}: {error.summary()}", on) from None
    (loaded,) = load_all([scenario], live=False)
    return loaded


def _invalid_drill(reason: str, on: str) -> Failure:
    from raftsim.ops.drill.session import available_drills

    return Failure(f"{reason}\nAvailable drills: {', '.join(available_drills(on))}", code=BAD_INPUT)


def _show_instructions(running: Drill, limit: str) -> None:
    from raftsim.cli.printing.cluster_output import export_line
    from raftsim.local_cluster.state_dir import cluster_names
    from raftsim.ops.drill.session import first_address
    from raftsim.scenario.live.on_product import product_of

    name_flag = "" if len(cluster_names()) == 1 else f" -name={running.cluster.directory.name}"
    lines = [
        f"==> {len(running.cluster.nodes)} servers are healthy. A fault is coming, and you'll have {limit} to fix it.",
        "==> In another terminal:",
        f"      {export_line(running.cluster.environment(first_address(running.cluster)))}",
        "      raftsim why                 # diagnose the cluster from one server",
        *([f"      {product_of(program).members}"] if (program := running.cluster.plan.spec.program) else []),
        f"      {f'raftsim cluster status{name_flag}':27} # check the server processes",
        f'      eval "$(raftsim cluster env{name_flag})"  # switch to a running server',
        "      raftsim guide something-is-wrong",
        "==> Press Ctrl-C to give up.",
    ]
    print("\n".join(lines), file=sys.stderr, flush=True)


def _show_debrief(running: Drill, scenario: Scenario, course: DrillRecord, seed: int, *, as_json: bool) -> int:
    from raftsim.base.manual import guide_to
    from raftsim.local_cluster.history import read_history
    from raftsim.ops.drill.debrief import debrief, summary_lines
    from raftsim.ops.drill.session import MARK

    cluster = running.cluster
    result = debrief(
        course,
        read_history(cluster.directory, cluster.plan),
        time.time(),
        MARK,
        unseen=scenario.cluster.product.title if scenario.on else "",
    )
    if as_json:
        show_json({"schema": "raftsim.drill/1", "scenario": scenario.name, "seed": seed, **result.plain()})
    else:
        print(f"{scenario.name}  {titles.title(scenario)}\n")
        print("\n".join(summary_lines(result)))
        if topic := guide_to(scenario.name):
            print(f"\nRead more: raftsim guide {topic}")
    return NOT_RECOVERED if course.repaired_at is None else RECOVERED
