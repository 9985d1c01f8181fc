"""Run the lab checks, which hold a solution to the conditions and limits of the lab's own tests, in virtual time.

Each check runs a whole cluster in one Go process. It's named after the lab test that it mirrors.
"""

import json
import os
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from tempfile import TemporaryFile
from typing import IO, Any, Final, NamedTuple

from raftsim.base.redaction import without_secrets
from raftsim.grader.lab.server_process import ENVIRONMENT, read_crash

SEED_INTERVAL: Final = 4  # the checks run with every seed that's a multiple of this
# A correct solution can miss a deadline through bad luck, so a miss only counts if it recurs in this many more runs.
RETRIES: Final = 5
MAX_OUTPUT_BYTES: Final = 4 << 20  # number of bytes to keep from the end of what a check prints

PART_LETTERS: Final = {"elections": "A", "replication": "B", "persistence": "C", "snapshots": "D"}
_PASS: Final = "pass"
_MISS: Final = "miss"
_VIOLATION: Final = "violation"


class Check(NamedTuple):
    """A lab check. `since` is the first year in which the lab has the corresponding test."""

    name: str
    part: str
    description: str
    since: int = 2018


CHECKS: Final = (
    Check("InitialElection", "A", "3 servers elect a leader, without any faults"),
    Check("ReElection", "A", "3 servers elect a new leader after each disconnection"),
    Check("ManyElections", "A", "7 servers elect a leader while up to 3 are disconnected", 2021),
    Check("BasicAgree", "B", "every server applies 3 commands, without any faults"),
    Check("RPCBytes", "B", "each command is sent to each follower about once", 2020),
    Check("FollowerFailure", "B", "the followers disconnect one at a time", 2023),
    Check("LeaderFailure", "B", "the leaders disconnect one at a time", 2023),
    Check("FailAgree", "B", "a follower catches up after it reconnects"),
    Check("FailNoAgree", "B", "nothing commits while 3 of 5 servers are disconnected"),
    Check("ConcurrentStarts", "B", "several clients call Start at the same time"),
    Check("Rejoin", "B", "a disconnected leader with uncommitted entries rejoins"),
    Check("Backup", "B", "a leader quickly repairs logs with 50 conflicting entries"),
    Check("Count", "B", "elections, commands, and heartbeats don't use too many RPCs"),
    Check("Persist1", "C", "all servers restart, followed by leaders and a follower"),
    Check("Persist2", "C", "groups of servers crash and restart"),
    Check("Persist3", "C", "the leader restarts with only a stale follower"),
    Check("Figure8", "C", "leaders keep crashing before they can commit"),
    Check("UnreliableAgree", "C", "5 clients submit commands over an unreliable network"),
    Check("Figure8Unreliable", "C", "leaders keep disconnecting, and then long conflicting logs must be repaired"),
    Check("ReliableChurn", "C", "random servers crash and disconnect while clients submit commands"),
    Check("UnreliableChurn", "C", "random servers crash and disconnect, and the network is unreliable"),
    Check("SnapshotBasic", "D", "snapshots keep the persisted state small", 2021),
    Check("SnapshotInstall", "D", "a disconnected server catches up from a snapshot", 2021),
    Check("SnapshotInstallUnreliable", "D", "a server catches up from a snapshot over an unreliable network", 2021),
    Check("SnapshotInstallCrash", "D", "a restarted server catches up from a snapshot", 2021),
    Check("SnapshotInstallUnCrash", "D", "a restarted server catches up over an unreliable network", 2021),
    Check("SnapshotAllCrash", "D", "all servers restart from their snapshots", 2022),
    Check("SnapshotInit", "D", "all servers restart twice from the same snapshot", 2023),
)


@dataclass(frozen=True, slots=True)
class CheckRun:
    """One run of a check.

    `events` has one line of JSON for each event. `problem` is "" if the check passed, and `place` is its location in
    the solution. `stacks` is only set after a crash.
    """

    check: Check
    outcome: str
    problem: str
    place: str
    stacks: str
    events: Sequence[bytes]
    printed: str

    @property
    def sentence(self) -> str:
        return f"the {self.check.name} check of part {self.check.part} failed: {self.problem}"


class Round(NamedTuple):
    """The result of running each check once. `failure` is None if they all passed."""

    failure: CheckRun | None
    warnings: tuple[str, ...]


def selected_checks(year: int, only: str, *, has_snapshots: bool) -> tuple[Check, ...]:
    """Return the checks for one part of a year's lab, or for all the parts that apply if `only` is ""."""
    parts = PART_LETTERS[only] if only else "ABC" + "D" * has_snapshots
    return tuple(check for check in CHECKS if check.part in parts and check.since <= year)


@lru_cache(maxsize=1)  # a failure is needed again to record it
def run_round(command: tuple[str, ...], checks: tuple[Check, ...], seed: int) -> Round:
    """Run the checks until one fails. `command` is the result of `build`."""
    warnings: dict[str, None] = {}
    for number, check in enumerate(checks):
        first_seed = (seed * len(CHECKS) + number) * (RETRIES + 1)
        run = run_check(command, check, first_seed)
        warnings |= {json.loads(line)[2]: None for line in run.events if b',"warning",' in line}
        failure = _confirmed(command, run, first_seed)
        if failure is not None:
            return Round(failure, (*warnings,))
        if run.outcome == _MISS:
            warnings[f"the {check.name} check failed in 1 of {RETRIES + 1} runs: {run.problem}"] = None
    return Round(None, (*warnings,))


def _confirmed(command: Sequence[str], run: CheckRun, first_seed: int) -> CheckRun | None:
    if run.outcome != _MISS:
        return None if run.outcome == _PASS else run
    for retry in range(1, RETRIES + 1):
        if run_check(command, run.check, first_seed + retry).outcome != _PASS:
            return run
    return None


def run_check(command: Sequence[str], check: Check, seed: int) -> CheckRun:
    """Run a check once. The program limits its own CPU time."""
    program, directory, _ = command
    call = json.dumps({"call": "check", "check": check.name, "seed": str(seed * 2654435761 % 2**32)})
    with TemporaryFile(dir=Path(program).parent) as stdout, TemporaryFile(dir=Path(program).parent) as stderr:
        process = subprocess.run(
            command, input=call.encode(), stdout=stdout, stderr=stderr, env=ENVIRONMENT, check=False, process_group=0
        )
        stdout.seek(0)
        events = [line for line in stdout if line.startswith(b"[") and line.endswith(b"]\n")]
        printed = _tail(stderr)
    ending: list[Any] = json.loads(events[-1])[1:] if events else [""]
    if ending[0] in (_PASS, _MISS, _VIOLATION):
        problem, place = ending[1:] or ("", "")
        return CheckRun(check, ending[0], problem, place, "", events, printed)
    if crash := read_crash(printed, directory):
        cause, stacks = without_secrets(crash.cause), without_secrets(crash.stacks)
        return CheckRun(check, _VIOLATION, cause, "", stacks, events, crash.printed)
    exited = f"the solution exited with code {process.returncode}"
    problem = exited if process.returncode >= 0 else "the solution ran out of CPU time or memory"
    return CheckRun(check, _VIOLATION, problem, "", "", events, printed)


def _tail(file: IO[bytes]) -> str:
    file.seek(max(0, file.seek(0, os.SEEK_END) - MAX_OUTPUT_BYTES))
    return file.read().decode(errors="replace")
