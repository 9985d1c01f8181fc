"""Nomad's scheduler configuration, stored as replicated state. It has no effect, because raftsim has no schedulers."""

from dataclasses import dataclass
from typing import Final

from raftsim.machine.replicated_config import ConfigKind

ALGORITHMS: Final = ("binpack", "spread")


@dataclass(frozen=True, slots=True)
class SchedulerConfig:
    """Nomad's scheduler configuration, with Nomad's defaults.

    `create_index` and `modify_index` are the indexes of the log entries that created it and last modified it.
    """

    algorithm: str = ALGORITHMS[0]
    preempt_for_system: bool = True
    preempt_for_sysbatch: bool = False
    preempt_for_batch: bool = False
    preempt_for_service: bool = False
    memory_oversubscription: bool = False
    reject_job_registration: bool = False
    pause_eval_broker: bool = False
    node_limit_for_feasibility_checks: int = 0
    create_index: int = 1
    modify_index: int = 1


SCHEDULER: Final = ConfigKind("scheduler", SchedulerConfig(), ("node_limit_for_feasibility_checks",), ALGORITHMS)
