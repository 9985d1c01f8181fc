"""`raftsim operator scheduler`: shows and updates the stored Nomad scheduler configuration."""

from collections.abc import Callable
from typing import Any, Final

import click

from raftsim.api_client.client import Client, record, reported
from raftsim.base.errors import Failure
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import GoGroup, option
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.arguments.variable_options import check_index_option
from raftsim.cli.printing.output_format import OutputFormat, show_response
from raftsim.cli.printing.tables import fields, format_kv
from raftsim.machine.scheduler_config import ALGORITHMS

_CONFIGURATION: Final = "/v1/operator/scheduler/configuration"
_SWITCHES: Final = {  # option name -> (label, API key)
    "memory-oversubscription": ("Memory Oversubscription", "MemoryOversubscriptionEnabled"),
    "reject-job-registration": ("Reject Job Registration", "RejectJobRegistration"),
    "pause-eval-broker": ("Pause Eval Broker", "PauseEvalBroker"),
}
_PREEMPTION: Final = {  # like _SWITCHES, for the keys nested under PreemptionConfig
    "preempt-system-scheduler": ("Preemption System Scheduler", "SystemSchedulerEnabled"),
    "preempt-service-scheduler": ("Preemption Service Scheduler", "ServiceSchedulerEnabled"),
    "preempt-batch-scheduler": ("Preemption Batch Scheduler", "BatchSchedulerEnabled"),
    "preempt-sysbatch-scheduler": ("Preemption SysBatch Scheduler", "SysBatchSchedulerEnabled"),
}

scheduler = GoGroup(
    "scheduler",
    help=(
        "Show and update the Nomad scheduler configuration. raftsim stores it for compatibility with Nomad clients, "
        "but has no jobs or schedulers."
    ),
    examples=[("Show the stored configuration", "raftsim operator scheduler get-config")],
)


@scheduler.command(
    "get-config",
    ("Show the stored configuration", "raftsim operator scheduler get-config"),
    ignores_arguments=True,
)
@document_options("Output the response as JSON.")
@with_client("Error querying scheduler configuration")
def get_config(client: Client, *, form: OutputFormat | None) -> None:
    """Show the stored scheduler configuration."""
    reply = record(client.read(_CONFIGURATION))
    config = record(reply.get("SchedulerConfig"))
    preemption = record(config.get("PreemptionConfig"))
    rows = [("Scheduler Algorithm", str(config.get("SchedulerAlgorithm", "")))]
    for switches, values in (_SWITCHES, config), (_PREEMPTION, preemption):
        rows += [(title, str(bool(values.get(key))).lower()) for title, key in switches.values()]
    rows += fields(config, "Modify Index")
    show_response(
        {**reply, "LastIndex": 0, "RequestTime": 0}, form, format_kv(rows)
    )  # Nomad's CLI adds these two keys.


def _switch_options[F: Callable[..., Any]](function: F) -> F:
    for name, (title, _) in reversed([*_SWITCHES.items(), *_PREEMPTION.items()]):
        function = option(name, default=None, help=f"{title}. Stored, but has no effect.")(function)
    return function


@scheduler.command(
    "set-config",
    ("Set a different algorithm", "raftsim operator scheduler set-config -scheduler-algorithm=spread"),
    ("Turn off a setting", "raftsim operator scheduler set-config -preempt-system-scheduler=false"),
)
@check_index_option("Only update the configuration if its modify index matches this value.")
@option(
    "scheduler-algorithm",
    value="|".join(ALGORITHMS),
    type=click.Choice(ALGORITHMS),
    help="Scheduler Algorithm. Stored, but has no effect.",
)
@_switch_options
@with_client("Error setting scheduler configuration", writes=True)
def set_config(
    client: Client, *, check_index: int | None, scheduler_algorithm: str | None, **switches: bool | None
) -> int:
    """Update the stored scheduler configuration.

    Settings you don't specify keep their current values. The command fails if another client updates the configuration
    at the same time.
    """
    with reported("Error querying for scheduler configuration"):
        config = record(record(client.read(_CONFIGURATION)).get("SchedulerConfig"))
        preemption = record(config.get("PreemptionConfig"))
    index = config.get("ModifyIndex", 0)
    if check_index and check_index != index:
        raise Failure(f"Error performing check index set: check-index {check_index} is not the current index {index}")
    specified = {name.replace("_", "-"): value for name, value in switches.items() if value is not None}
    changed = {
        **config,
        **({"SchedulerAlgorithm": scheduler_algorithm} if scheduler_algorithm else {}),
        **{key: specified[name] for name, (_, key) in _SWITCHES.items() if name in specified},
        "PreemptionConfig": {
            **preemption,
            **{key: specified[name] for name, (_, key) in _PREEMPTION.items() if name in specified},
        },
    }
    reply = record(client.write("PUT", _CONFIGURATION, changed, cas=str(index)))
    if reply.get("Updated"):
        print("Scheduler configuration updated!")
        return 0
    print("Scheduler configuration could not be atomically updated, please try again")
    return 1
