"""Divides the simulations of a plan among workers.

A seed's stages run in order, each from the previous one's checkpoint. Their further failures are most of the work, and
run in parallel with the later stages. That takes temporary files. Without them, one worker does all of a seed's work.
"""

import pickle
from collections.abc import Iterator, Sequence
from concurrent.futures import FIRST_COMPLETED, Executor, Future, as_completed, wait
from contextlib import ExitStack, contextmanager, suppress
from itertools import islice
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final, NamedTuple

from raftsim.ops.plan.rehearsal import StepResult, simulate_stage, try_failures
from raftsim.ops.plan.simulation import Checkpoint

_START: Final = "start"
_SIMULATED: Final = "simulated"


class CheckedStage(NamedTuple):
    seed: int
    number: int  # 0 for the state before the first step
    result: StepResult


@contextmanager
def checkpoint_directory() -> Iterator[Path | None]:
    """Yield a temporary directory, or None if there's nowhere to create one."""
    with ExitStack() as stack:
        directory = None
        with suppress(OSError):
            directory = Path(stack.enter_context(TemporaryDirectory(prefix="raftsim-plan-")))
        yield directory


def check_stages(
    text: str, seeds: Sequence[int], pool: Executor, workers: int, directory: Path | None
) -> Iterator[CheckedStage]:
    """Yield each seed's stages as they finish, up to the first that fails. `text` comes from `Plan.scenario`."""
    finished: set[tuple[int, int]] = set()
    if directory:
        with suppress(OSError):  # For example, the disk is full.
            for stage in _check_through_files(text, seeds, pool, workers, directory):
                finished.add((stage.seed, stage.number))
                yield stage
            return
    for future in as_completed([pool.submit(_check_in_memory, text, seed) for seed in seeds]):
        yield from (stage for stage in future.result() if (stage.seed, stage.number) not in finished)


def _check_in_memory(text: str, seed: int) -> list[CheckedStage]:
    checked: list[CheckedStage] = []
    start: Checkpoint | None = Checkpoint(text, seed)
    while start:
        stage = simulate_stage(start)
        checked.append(CheckedStage(seed, len(checked), try_failures(stage)))
        start = stage.end
    return checked


def _check_through_files(
    text: str, seeds: Sequence[int], pool: Executor, workers: int, directory: Path
) -> Iterator[CheckedStage]:
    remaining = iter(seeds)
    pending: dict[Future[bool | StepResult], _Job] = {}

    def start_seeds(count: int) -> None:
        for seed in islice(remaining, count):
            job = _Job(directory, seed, 0)
            job.put(_START, Checkpoint(text, seed))
            pending[pool.submit(job.simulate)] = job

    start_seeds(workers)
    while pending:
        for future in wait(pending, return_when=FIRST_COMPLETED).done:
            job, result = pending.pop(future), future.result()
            if isinstance(result, StepResult):
                yield CheckedStage(job.seed, job.number, result)
                continue
            pending[pool.submit(job.check)] = job  # This is queued first, so that checkpoints can't pile up.
            if result:
                pending[pool.submit(job.following.simulate)] = job.following
            else:
                start_seeds(1)


class _Job(NamedTuple):
    """The work for one stage of one seed.

    Checkpoints go through files, because a process pool hangs if a worker is killed during a large message.
    """

    directory: Path
    seed: int
    number: int

    @property
    def following(self) -> _Job:
        return self._replace(number=self.number + 1)

    def simulate(self) -> bool:
        """Simulate the stage as planned, and return whether another stage follows."""
        stage = simulate_stage(self._take(_START))
        self.put(_SIMULATED, stage)
        if stage.end is not None:
            self.following.put(_START, stage.end)
        return stage.end is not None

    def check(self) -> StepResult:
        return try_failures(self._take(_SIMULATED))

    def put(self, name: str, value: object) -> None:
        self._file(name).write_bytes(pickle.dumps(value))

    def _take(self, name: str) -> Any:
        data = self._file(name).read_bytes()
        self._file(name).unlink()
        return pickle.loads(data)

    def _file(self, name: str) -> Path:
        return self.directory / f"{self.seed}-{self.number}.{name}"
