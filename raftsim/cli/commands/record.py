"""`raftsim record`: turns the actions taken on a local cluster into a scenario."""

import re
import shlex
from pathlib import Path

from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.base.phrases import counted
from raftsim.cli.arguments import cluster_arguments
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.arguments.output_files import OutputFiles, write_new
from raftsim.cli.printing.cluster_notices import show_selection
from raftsim.cli.printing.results import suggestion
from raftsim.cli.printing.terminal import data_output
from raftsim.local_cluster import action_log
from raftsim.local_cluster.cluster_spec import Plan, load_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.history import incomplete_logs, read_history
from raftsim.local_cluster.select_cluster import select_cluster
from raftsim.ops.record_cluster import ScenarioFromLog
from raftsim.products.registry import ADDRESS_VARIABLES
from raftsim.scenario.interactive.live_steps import cluster_of
from raftsim.scenario.language.yaml_output import write

INCOMPLETE, NO_ACTIONS, UNREACHABLE = 1, 3, 4


@command(
    "record",
    ("Record what you've done to the cluster", "raftsim record -o outage.yaml"),
    ("Replay it in virtual time", "raftsim run outage.yaml"),
    usage_code=BAD_INPUT,
)
@option(
    "name",
    value="NAME",
    shell_complete=cluster_arguments.clusters,
    help="The cluster name. Default: the cluster at NOMAD_ADDR, otherwise the only cluster or 'default'.",
)
@option(
    "o",
    dest="file",
    value="FILE",
    default="",
    help="Write the scenario to FILE instead of standard output. FILE must not already exist.",
)
def record(*, name: str | None, file: str) -> None:
    """Turn your actions on a local cluster into a scenario.

    The scenario covers everything since the cluster was created. That includes the faults and repairs from
    'raftsim cluster', and changes made through the API, except for writes to variables. It runs in virtual time, elects
    the same leaders, and contains no secrets. If it can't reproduce an action, such as the restore of another cluster's
    snapshot, the file and the output name that action.

    The exit code is 0 if the scenario has every action, 1 if it lacks some, 2 for invalid input, 3 if there's nothing
    to record, and 4 if the cluster doesn't exist.
    """
    OutputFiles().add_new("o", file)
    with failing(ClusterError, code=UNREACHABLE):
        directory = select_cluster(name, ADDRESS_VARIABLES)
        plan = load_plan(directory)
        plan = Plan(plan.spec, plan.all_nodes)  # The deleted servers are part of the history.
        show_selection(directory, checks_address=name is None)
    if plan.spec.program:
        raise Failure(f"can only record raftsim servers, but this cluster runs {plan.spec.program}", code=BAD_INPUT)
    recording = ScenarioFromLog(plan, read_history(directory, plan))
    if action_log.is_full(directory):
        recording.left_out.append("the actions since the cluster's action log became full")
    for server in incomplete_logs(directory, plan):
        recording.left_out.append(f"any requests and membership changes in the missing start of {server}'s log")
    if not recording.action_count and not recording.left_out:
        raise Failure(
            f"nothing to record: no actions have been taken on cluster {directory.name}",
            "inject a fault first, for example:\n    raftsim cluster node kill leader",
            code=NO_ACTIONS,
        )
    text = _text(recording, plan, Path(file).stem if file else directory.name)
    if file:
        write_new(file, text)
    else:
        print(text, end="", file=data_output())
    if recording.left_out:
        raise Failure(f"{file or 'the scenario'} is incomplete. {'\n'.join(_missing(recording))}", code=INCOMPLETE)
    if file:
        actions = counted(recording.action_count, "action")
        print(suggestion(f"Wrote {file} ({actions}). Run it", f"raftsim run {shlex.quote(file)}"))


def _missing(recording: ScenarioFromLog) -> list[str]:
    return ["It can't reproduce:", *(f"  {line}" for line in dict.fromkeys(recording.left_out))]


def _text(recording: ScenarioFromLog, plan: Plan, name: str) -> str:
    comment = ["Recorded from a live cluster."]
    if recording.left_out:
        comment += ["", "This scenario is incomplete.", *_missing(recording)]
    expectations = recording.expectations()
    return write(
        {
            "name": re.sub("[^a-z0-9]+", "-", name.lower()).strip("-") or "recorded",
            "cluster": cluster_of(plan.spec) | ({"acl": True} if plan.spec.acl else {}),
            **({} if recording.requires_effects else {"require_effects": False}),
            "steps": recording.steps,
            **({"expect": expectations} if expectations else {}),
        },
        comment,
    )
