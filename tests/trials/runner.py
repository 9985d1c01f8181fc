"""Run trials in parallel, and summarize them. Trials that already have a record are only graded again."""

import json
import shutil
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, as_completed
from dataclasses import dataclass
from pathlib import Path

from tests.trials.cluster import Json
from tests.trials.isolation import RECORD_FILE, run_isolated
from tests.trials.kinds import RECORDED_BY, load_kind
from tests.trials.waiting import SetupError

PASSED, FAILED, NOT_RUN = 0, 1, 2
_MAX_UNBUILT_SHARE = 0.1
_MAX_LOAD_PER_CORE = 5


@dataclass(frozen=True)
class Batch:
    kind: str
    seeds: list[int]
    output: Path
    jobs: int = 1
    product: str | None = None

    @property
    def recorded_kind(self) -> str:
        return RECORDED_BY.get(self.kind, self.kind)

    def directory(self, seed: int) -> Path:
        return self.output / "-".join(filter(None, [self.recorded_kind, self.product, str(seed)]))

    def has_record(self, seed: int) -> bool:
        return (self.directory(seed) / RECORD_FILE).exists()


def run_batch(batch: Batch, report: Callable[[str], None]) -> int:
    """Report one line per trial and then a summary. Return the exit code."""
    kind = load_kind(batch.kind)
    records: list[Json] = []
    unbuilt_seeds: list[int] = []
    pool = ThreadPoolExecutor(batch.jobs)
    try:
        futures = {pool.submit(_load_or_run, batch, seed): seed for seed in batch.seeds}
        for finished, future in enumerate(as_completed(futures), start=1):
            seed = futures[future]
            progress = f"[{finished}/{len(futures)}] seed {seed}"
            try:
                record = future.result()
            except SetupError as error:
                unbuilt_seeds.append(seed)
                report(f"{progress}: NOT BUILT: {str(error).splitlines()[-1]}")
                continue
            records.append(record)
            result = "; ".join(kind.violations(record)) or "ok"
            report(f"{progress} {kind.describe(record)} ({record['seconds']} s): {result}")
    finally:
        pool.shutdown(cancel_futures=True)

    unbuilt_list = f" (seeds {', '.join(map(str, sorted(unbuilt_seeds)))})" if unbuilt_seeds else ""
    report(f"\nTrials: {len(records)} graded, {len(unbuilt_seeds)} not built{unbuilt_list}")
    if overloaded := sum(record.get("load_per_core", 0) > _MAX_LOAD_PER_CORE for record in records):
        report(f"Warning: the machine was overloaded during {overloaded} of them, so timeouts may look like faults.")
    if not records:
        return NOT_RUN
    lines, passed = kind.summarize(sorted(records, key=lambda record: record["seed"]))
    report("\n".join(lines))
    if not passed:
        return FAILED
    return NOT_RUN if len(unbuilt_seeds) > _MAX_UNBUILT_SHARE * len(batch.seeds) else PASSED


def _load_or_run(batch: Batch, seed: int) -> Json:
    directory = batch.directory(seed)
    if not batch.has_record(seed):
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir(parents=True)
        try:
            run_isolated(batch.recorded_kind, seed, batch.product, directory)
        except SetupError as error:
            (directory / "not-built.txt").write_text(f"{error}\n")
            raise
    return json.loads((directory / RECORD_FILE).read_text()) | {"directory": str(directory)}
