"""Run one trial in private network and PID namespaces.

The trial's process is PID 1 there, so the kernel kills every server when it exits. No packet can leave the namespace.
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable
from pathlib import Path

from tests.trials import network
from tests.trials.kinds import Trial, load_kind
from tests.trials.waiting import SetupError

RECORD_FILE = "record.json"
_UNSHARE = ("unshare", "--net", "--pid", "--kill-child", "--mount-proc")
_TRIAL_SECONDS = 900
_PROJECT_ROOT = Path(__file__).parents[2]


def missing_requirement(products: Iterable[str]) -> str | None:
    """Return why this machine can't run trials of these products, or None if it can."""
    if sys.platform != "linux" or os.geteuid() != 0:
        return "trials need Linux and root"
    programs = ["unshare", "ip", "tc", "openssl", "timeout", *products]
    if missing := [program for program in programs if shutil.which(program) is None]:
        return f"not found on the PATH: {', '.join(missing)}"
    probe = subprocess.run([*_UNSHARE, "true"], capture_output=True, text=True, check=False)
    return f"can't create namespaces: {probe.stderr.strip()}" if probe.returncode else None


def run_isolated(kind: str, seed: int, product: str | None, output: Path) -> None:
    """Run a trial that writes its record and server logs to `output`. Raises SetupError if there's no record."""
    with tempfile.TemporaryDirectory(prefix="raftsim-trial-") as scratch:
        Path(scratch).chmod(0o755)  # Each server runs as a different user.
        arguments = [kind, str(seed), product or "", scratch, str(output.resolve())]
        command = [*_UNSHARE, sys.executable, "-m", "tests.trials.isolation", *arguments]
        try:
            result = subprocess.run(
                command, cwd=_PROJECT_ROOT, capture_output=True, text=True, timeout=_TRIAL_SECONDS, check=False
            )
        except subprocess.TimeoutExpired:
            raise SetupError(f"timed out after {_TRIAL_SECONDS} s") from None
        finally:
            for log in Path(scratch).glob("*.log"):
                shutil.copy(log, output)
    if result.returncode != 0:
        raise SetupError(result.stderr.strip() or f"exit code {result.returncode}")


def _run_inside(kind: str, seed: str, product: str, scratch: str, output: str) -> None:
    started = time.monotonic()
    os.umask(0o022)
    trial = Trial(int(seed), product or None, Path(scratch), Path(output))
    try:
        network.set_up()
        record = load_kind(kind).run_trial(trial)
    except SetupError as error:
        sys.exit(str(error))
    record |= {"seed": trial.seed, "seconds": round(time.monotonic() - started)}
    record["load_per_core"] = round(os.getloadavg()[0] / (os.cpu_count() or 1), 1)
    # A resumed run must never find half of a record.
    partial = trial.output / f"{RECORD_FILE}.partial"
    partial.write_text(json.dumps(record, indent=1))
    partial.rename(trial.output / RECORD_FILE)


if __name__ == "__main__":
    _run_inside(*sys.argv[1:])
