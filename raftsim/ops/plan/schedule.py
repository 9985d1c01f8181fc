"""Divides the simulations of a plan among workers.

A seed's stages run in order, each from the previous one's checkpoint. Their further failures are most of the work, and
run in parallel with the later stages.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from concurrent.futures import FIRST_COMPLETED, Executor, Future, wait
from itertools import islice
from typing import NamedTuple

from raftsim.ops.plan.rehearsal import SimulatedStage, StepResult, simulate_stage, try_failures
from raftsim.ops.plan.simulation import Checkpoint


class CheckedStage(NamedTuple):
    seed: int
    number: int  # 0 for the state before the first step
    result: StepResult


def check_stages(text: str, seeds: Iterable[int], executor: Executor, workers: int) -> Iterator[CheckedStage]:
    """Yield each seed's stages as they finish, up to the first that fails. `text` comes from `Plan.scenario`."""
    starts = (Checkpoint(text, seed) for seed in seeds)
    pending: dict[Future[SimulatedStage | StepResult], tuple[int, int]] = {}

    def start_seeds(count: int) -> None:
        for start in islice(starts, count):
            pending[executor.submit(simulate_stage, start)] = start.seed, 0

    start_seeds(workers)
    while pending:
        for future in wait(pending, return_when=FIRST_COMPLETED).done:
            seed, number = pending.pop(future)
            result = future.result()
            if isinstance(result, StepResult):
                yield CheckedStage(seed, number, result)
                continue
            # The failures are queued first, so that checkpoints can't pile up.
            pending[executor.submit(try_failures, result)] = seed, number
            if result.end is None:
                start_seeds(1)
            else:
                pending[executor.submit(simulate_stage, result.end)] = seed, number + 1
