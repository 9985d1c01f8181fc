"""The progress of the searches, which is saved so that an interrupted run can resume."""

import hashlib
import json
import secrets
from collections import Counter
from dataclasses import dataclass, field

from raftsim.local_cluster.atomic_files import write_atomically

# Seeds below this are left to the tests, so a search never repeats one that the code has been fixed for.
_FIRST_FRESH_SEED = 10**6
# How long a search may continue to look for what it must reach, in budgets. Its share alone is too short for a
# situation that occurs in 1% of the seeds, so the verdict would depend on luck and on the machine's speed.
OVERTIME = 2


@dataclass
class Record:
    """One search's results. Each seed from `first_seed` up to `next_seed` has passed, has failed, or is unfinished."""

    first_seed: int
    next_seed: int
    passed: int = 0
    work_s: float = 0.0
    reached: Counter[str] = field(default_factory=Counter)
    unfinished: list[int] = field(default_factory=list)
    failures: list[tuple[int, str]] = field(default_factory=list)

    @classmethod
    def fresh(cls):
        seed = _FIRST_FRESH_SEED + secrets.randbelow(10**9)
        return cls(seed, seed)

    def missing(self, search):
        return sorted(set(search.must_reach) - self.reached.keys())


@dataclass
class State:
    source: str
    records: dict[str, Record]
    elapsed_s: float = 0.0

    def with_time_left(self, searches, budget_s):
        """Return the names of the searches that may start another seed."""
        if self.elapsed_s < budget_s:
            return list(searches)
        if self.elapsed_s >= (1 + OVERTIME) * budget_s or any(record.failures for record in self.records.values()):
            return []
        return [name for name, search in searches.items() if self.records[name].missing(search)]

    def save(self, path):
        path.parent.mkdir(parents=True, exist_ok=True)
        write_atomically(path, json.dumps(self, default=vars))


def open_state(path, searches, source, budget_s):
    """Resume the saved run if it tested the same source and has time left. Otherwise, draw fresh seeds.

    Seeds that failed or didn't finish carry over, so repeating the command can't make a failure disappear.
    """
    saved = _load(path) if path.exists() else State("", {})
    if saved.source == source and saved.records.keys() == searches.keys() and saved.with_time_left(searches, budget_s):
        return saved
    records = {name: Record.fresh() for name in searches}
    for other in map(_load, path.parent.glob("*.json")):  # Each selection of searches has its own file.
        for name in records.keys() & other.records.keys():
            earlier, record = other.records[name], records[name]
            record.unfinished = sorted({*record.unfinished, *earlier.unfinished, *dict(earlier.failures)})
    return State(source, records)


def _load(path):
    saved = json.loads(path.read_text())
    records = {name: Record(**row | {"reached": Counter(row["reached"])}) for name, row in saved["records"].items()}
    return State(saved["source"], records, saved["elapsed_s"])


def source_digest(root):
    """Return a digest of the files that can change a seed's result."""
    digest = hashlib.sha256()
    for pattern in ("raftsim/**/*.py", "tests/**/*.py", "scenarios/**/*.yaml"):
        for path in sorted(root.glob(pattern)):
            digest.update(path.read_bytes())
    return digest.hexdigest()
