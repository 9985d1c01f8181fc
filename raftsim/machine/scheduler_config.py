"""The configuration of Nomad's schedulers, as replicated state. raftsim has no schedulers, so it has no effect."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from raftsim.machine.replicated_config import ConfigKind

ALGORITHMS: Final = ("binpack", "spread")


@dataclass(frozen=True, slots=True)
class SchedulerConfig:
    """Has Nomad's defaults. The indexes are the log indexes of the entries that made it and that changed it last."""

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
