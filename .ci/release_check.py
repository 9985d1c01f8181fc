"""Run every session that a release needs on one commit, and record the results. `nox -t full` calls this script.

A session runs only if the commit has no result for it, so repeating the command resumes an interrupted check.
An earlier commit's pass counts if none of the files that the session covers has changed since.
"""

import argparse
import fcntl
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import IO, Literal

from covering_sessions import CheckError, changed_files, covering, output_of

NOX = (sys.executable, "-m", "nox")
TAG = "release"

Outcome = Literal["passed", "failed", "skipped", "interrupted"]


@dataclass(frozen=True)
class Attempt:
    session: str
    commit: str
    outcome: Outcome
    seconds: float
    log: str


class Results:
    """Every recorded attempt, and what those say about one commit."""

    def __init__(self, directory: Path, commit: str) -> None:
        self.commit = commit
        self.directory = directory
        self.directory.mkdir(parents=True, exist_ok=True)
        self._file = self.directory / "results.json"
        try:
            self.attempts = [Attempt(**fields) for fields in json.loads(self._file.read_bytes())]
        except FileNotFoundError:
            self.attempts = []
        except (ValueError, TypeError) as error:
            raise CheckError(f"{self._file} is corrupt ({error}). Delete it to start over.") from None

    def of(self, session: str) -> list[Attempt]:
        """Return the session's attempts that still count."""
        return [attempt for attempt in self.attempts if attempt.session == session and self._counts(attempt)]

    def _counts(self, attempt: Attempt) -> bool:
        try:
            changed = changed_files(attempt.commit, self.commit)
        except CheckError:  # The commit is gone, for example after a rebase.
            return False
        # Any change may be the fix for a failure.
        return not (covering(changed, [attempt.session]) if attempt.outcome == "passed" else changed)

    def decisive(self, session: str) -> Attempt | None:
        """Return the session's last attempt that passed or failed."""
        return next((attempt for attempt in self.of(session)[::-1] if attempt.outcome in ("passed", "failed")), None)

    def verdict(self, session: str) -> str:
        attempt = self.decisive(session)
        return attempt.outcome if attempt else "didn't run"

    def record(self, attempt: Attempt) -> None:
        """Save an attempt, replacing its earlier state."""
        self.attempts = [*(earlier for earlier in self.attempts if earlier.log != attempt.log), attempt]
        draft = self._file.with_suffix(".tmp")
        draft.write_text(json.dumps([asdict(attempt) for attempt in self.attempts], indent=2), encoding="utf-8")
        draft.replace(self._file)


def frozen_commit() -> str:
    """Return the commit that's checked out. Raises CheckError if the files differ from it."""
    if changes := output_of("git", "status", "--porcelain", "--untracked-files=normal"):
        raise CheckError(f"results belong to a commit, so commit or stash these changes:\n{changes.rstrip()}")
    return output_of("git", "rev-parse", "HEAD").strip()


def release_sessions() -> list[str]:
    return [entry["session"] for entry in json.loads(output_of(*NOX, "--list", "--json", "--tags", TAG))]


@contextmanager
def exclusive(directory: Path) -> Iterator[IO[bytes]]:
    with (directory / "lock").open("wb") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise CheckError("another release check, or a session that it started, is still running.") from None
        yield lock


def run_session(session: str, log: Path, lock: IO[bytes]) -> Outcome:
    with tempfile.TemporaryDirectory() as directory, log.open("wb") as writer, log.open("rb") as reader:
        report = Path(directory, "report.json")
        command = (*NOX, "--sessions", session, "--report", str(report))
        # An option such as --last-failed would let a session pass without running its tests.
        environment = {name: value for name, value in os.environ.items() if name != "PYTEST_ADDOPTS"}
        # The session inherits the lock, so that it's still held if only this script is killed.
        nox = subprocess.Popen(command, stdout=writer, stderr=writer, env=environment, pass_fds=[lock.fileno()])
        try:
            follow(nox, reader)
        except KeyboardInterrupt:
            follow(nox, reader)  # Ctrl-C also reached the session, which is now stopping its servers.
            raise
        # The exit code can't tell a skipped session from a pass, or a killed session from a failure.
        if not report.exists():
            return "interrupted"
        results = {entry["result"] for entry in json.loads(report.read_bytes())["sessions"]}
    return "passed" if results == {"success"} else "skipped" if results == {"skipped"} else "failed"


def follow(process: subprocess.Popen[bytes], log: IO[bytes]) -> None:
    """Print a log until its process exits. Reading a pipe would hang if a leaked server kept the pipe open."""
    while process.returncode is None:
        with suppress(subprocess.TimeoutExpired):
            process.wait(0.5)
        sys.stdout.buffer.write(log.read())
        sys.stdout.buffer.flush()


def run_sessions(sessions: Sequence[str], results: Results, lock: IO[bytes]) -> None:
    for session in sessions:
        log = f"{len(results.attempts) + 1:02}-{session}.log"
        # This stays on record if the script is killed.
        results.record(Attempt(session, results.commit, "interrupted", 0, log))
        start = time.monotonic()
        outcome = run_session(session, results.directory / log, lock)
        if frozen_commit() != results.commit:
            raise CheckError(f"the commit changed while {session} was running, so its result doesn't count.")
        results.record(Attempt(session, results.commit, outcome, round(time.monotonic() - start, 1), log))
        if outcome == "interrupted":
            return


def table(sessions: Sequence[str], results: Results) -> str:
    rows = [("Session", "Result", "Minutes", "Commit", "Notes")]
    for session in sessions:
        attempts, decisive = results.of(session), results.decisive(session)
        notes = [
            f"attempt {number} {attempt.outcome} ({attempt.log})"
            for number, attempt in enumerate(attempts, 1)
            if attempt.outcome != "passed"
        ]
        details = (f"{decisive.seconds / 60:.1f}", decisive.commit[:9]) if decisive else ("", "")
        rows.append((session, results.verdict(session), *details, ", ".join(notes)))
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    lines = ["  ".join(map(str.ljust, row, widths)).rstrip() for row in rows]
    verdicts = [results.verdict(session) for session in sessions]
    counts = ", ".join(f"{verdicts.count(verdict)} {verdict}" for verdict in ("passed", "failed", "didn't run"))
    return "\n".join(["", *lines, "", f"Commit {results.commit[:9]}: {counts}. Logs are in {results.directory}."])


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="nox -t full --", description=__doc__)
    parser.add_argument("sessions", nargs="*", help="run only these sessions for now")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--status", action="store_true", help="print the table without running anything")
    mode.add_argument("--rerun", action="store_true", help="repeat failed sessions; the table still lists the failure")
    mode.add_argument("--covering", metavar="COMMIT", help="only list the sessions that cover the changes since COMMIT")
    parser.add_argument("--results", type=Path, default=Path("build/release"), help="default: %(default)s")
    return parser.parse_args()


def check(options: argparse.Namespace) -> bool:
    """Run the pending sessions, print the table, and return whether every session has passed."""
    commit, sessions = frozen_commit(), release_sessions()
    if options.covering:
        sys.stdout.writelines(f"{name}\n" for name in covering(changed_files(options.covering, commit), sessions))
        return True
    if unknown := [name for name in options.sessions if name not in sessions]:
        raise CheckError(f'unknown session "{unknown[0]}". Choose from: {", ".join(sessions)}')
    pending = {"didn't run", "failed"} if options.rerun else {"didn't run"}
    results = Results(options.results, commit)
    try:
        if not options.status:
            with exclusive(options.results) as lock, suppress(KeyboardInterrupt):
                chosen = dict.fromkeys(options.sessions or sessions)
                run_sessions([name for name in chosen if results.verdict(name) in pending], results, lock)
    finally:
        sys.stdout.write(table(sessions, results) + "\n")
        sys.stdout.flush()
    return all(results.verdict(session) == "passed" for session in sessions)


if __name__ == "__main__":
    # A shell starts background jobs with SIGINT ignored, and the sessions would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        sys.exit(0 if check(parse_arguments()) else 1)
    except (CheckError, OSError) as error:
        sys.exit(f"Error: {error}")
