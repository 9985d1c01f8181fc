"""Compare the CPU time of commands against an older checkout: python -m benchmarks.commands -help

The two checkouts alternate in 50 ms time slices, and each repeats its command until both have been measured for long
enough. That way, background load on the machine slows both equally. Both run as pure Python, from .pyc files.

Use this benchmark to catch regressions. Short commands spend most of their time on imports. The scenario has five
servers and 3,000 writes, and its trace contains 90,000 events. The maintenance plan has nine servers and 30 steps, and
it's checked with one seed. The demo sits idle for one minute without the web UI open.

`failover.yaml` and the property test are the README's. `cluster status` and `why` query three live servers, whose time
doesn't count. The fixture's six tests each kill the leader. Their servers count, and their runs alternate as a whole.
Each swarm has ten seeds. For the compiled one, first run `python -m raftsim compile` in the root of both checkouts.
"""

import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from statistics import mean

from benchmarks.command_inputs import FILES
from benchmarks.options import duration, parser, run, some_of
from benchmarks.processes import cpu_s
from benchmarks.report import Row, progress, publish
from benchmarks.systems import BenchmarkError
from raftsim.base import system
from raftsim.local_cluster.state_dir import state_dir

RESTARTS = "; ".join(f"stop n{number % 9 + 1}; start n{number % 9 + 1}" for number in range(15))
PYTEST = ["pytest", "--disable-plugin-autoload", "-p", "raftsim.pytest_plugin"]
SWARM = ["sweep", "swarm", "-seeds=0..9", "-j=1"]
FIXTURE, COMPILED_SWARM = "fixture", "compiled swarm"
COMMANDS = {
    FIXTURE: [*PYTEST, "test_fixture.py"],
    "run failover.yaml": ["run", "failover.yaml", "-seed=1"],
    "cluster status": ["cluster", "status"],
    "why": ["why"],
    COMPILED_SWARM: SWARM,
    "pure swarm": SWARM,
    "property test": [*PYTEST, "-p", "hypothesispytest", "--hypothesis-seed=1", "test_cluster.py"],
    "run leader-crash": ["run", "leader-crash", "-seed=1"],
    "run": ["run", "writes.yaml", "-seed=1"],
    "run -json": ["run", "writes.yaml", "-seed=1", "-json"],
    "run -trace": ["run", "writes.yaml", "-seed=1", "-trace=new.jsonl.gz"],
    "explain": ["explain", "../trace.jsonl.gz"],
    "judge": ["judge", "../trace.jsonl.gz"],
    "export perfetto": ["export", "perfetto", "../trace.jsonl.gz"],
    "list": ["list"],
    "mutants": ["mutants", "-j=1"],
    "plan": ["plan", "nine.yaml", f"-do={RESTARTS}", "-seeds=1", "-j=1"],
}
DEMO = "idle demo"
SLICE_S = 0.05
IDLE_S = 30.0  # used once for startup and settling, and again for the measurement


class Checkout:
    """A checkout that runs commands in a dedicated directory, which is also the default for its state directory."""

    def __init__(self, source: Path, folder: Path, home: Path | None = None) -> None:
        folder.mkdir()
        for name, text in FILES.items():
            (folder / name).write_text(text)
        self.folder = folder
        self.environment = {**os.environ, "PYTHONPATH": str(source), "RAFTSIM_HOME": str(home or folder)}
        subprocess.run([sys.executable, "-m", "compileall", "-q", source / "raftsim"], check=True)

    def start(self, command_args: Sequence[str]) -> subprocess.Popen[bytes]:
        """Start pytest, or a `raftsim` command."""
        module = [] if command_args[0] == "pytest" else ["raftsim"]
        command = [sys.executable, "-m", *module, *command_args]
        return subprocess.Popen(
            command, cwd=self.folder, env=self.environment, stdout=subprocess.DEVNULL, start_new_session=True
        )

    def run(self, command_args: Sequence[str]) -> None:
        """Run a command to its end. Raises BenchmarkError."""
        if self.start(command_args).wait():
            raise self.failure(command_args)

    def failure(self, command_args: Sequence[str]) -> BenchmarkError:
        return BenchmarkError(f"{command_args[0]!r} failed in the {self.folder.name!r} checkout")

    def build(self) -> str:
        """Return the build that this checkout's simulations use."""
        command = [sys.executable, "-m", "raftsim", "version", "-json"]
        version = subprocess.run(command, cwd=self.folder, env=self.environment, capture_output=True, check=True)
        return str(json.loads(version.stdout)["Simulations"])


def main(args: Sequence[str]) -> None:
    parts = [*COMMANDS, DEMO]
    options = parser("commands", "Compare the CPU time of commands against an older checkout.", ())
    options.add_argument("-before", type=Path, required=True, metavar="DIR", help="path to the older checkout")
    options.add_argument(
        "-parts", type=some_of(parts), default=parts, help=f"commands to measure: {', '.join(parts)} (default: all)"
    )
    options.add_argument(
        "-seconds", type=duration, default=5.0, help="minimum CPU time to measure per command and checkout (default: 5)"
    )
    arguments = options.parse_args(args)
    sources = {"before": arguments.before.absolute(), "now": Path(__file__).parents[1]}
    rows: list[Row] = []
    for part in arguments.parts:
        with tempfile.TemporaryDirectory(prefix="raftsim-benchmark-") as directory:
            home = state_dir().absolute() if part == COMPILED_SWARM else None
            checkouts = [Checkout(source, Path(directory, name), home) for name, source in sources.items()]
            if home and any(checkout.build() != "compiled" for checkout in checkouts):
                progress(f"{part}: skipped: run 'python -m raftsim compile' in both checkouts")
                continue
            before_s, now_s = _measure(part, checkouts, arguments.seconds)
        rows.append({"command": part, "before_s": before_s, "now_s": now_s})
        progress(f"{part}: {before_s:.2f} s before, {now_s:.2f} s now")
    cells = [["CPU seconds", "before", "now", "now / before"]]
    for row in rows:
        before_s, now_s = row["before_s"], row["now_s"]
        cells.append([row["command"], f"{before_s:.2f}", f"{now_s:.2f}", f"{now_s / before_s:.2f}"])
    publish(arguments, "commands", args, rows, [cells])


def _measure(part: str, checkouts: Sequence[Checkout], seconds: float) -> list[float]:
    """Prepare what a part needs, and return its CPU time in each checkout. Raises BenchmarkError."""
    if part == DEMO:
        return _idle_demos(checkouts)
    if part == FIXTURE:
        return _measure_whole_runs(checkouts, COMMANDS[part], seconds)
    with ExitStack() as stack:
        if "../trace.jsonl.gz" in COMMANDS[part]:
            checkouts[-1].run([*COMMANDS["run"], "-trace=../trace.jsonl.gz"])
        if part in ("cluster status", "why"):
            for checkout in checkouts:
                checkout.run(["cluster", "start", "-http-port=0", "-rpc-port=0"])
                stack.callback(checkout.run, ["cluster", "destroy"])
                config = json.loads((checkout.folder / "clusters/default/n1/agent.json").read_text())
                checkout.environment["NOMAD_ADDR"] = f"http://127.0.0.1:{config['ports']['http']}"
        return measure_interleaved(checkouts, COMMANDS[part], seconds)


def _measure_whole_runs(checkouts: Sequence[Checkout], command_args: Sequence[str], seconds: float) -> list[float]:
    """Like `measure_interleaved`, for a command that can't be paused because its servers would keep running."""
    system.adopt_orphans()
    cpu_times: dict[Checkout, list[float]] = {checkout: [] for checkout in checkouts}
    while min(map(sum, cpu_times.values())) < seconds:
        for checkout in checkouts:
            others, start_s = set(system.children()), _cpu_of_children()
            checkout.run(command_args)
            while orphans := set(system.children()) - others:  # A process only counts once it has been waited for.
                os.waitpid(orphans.pop(), 0)
            cpu_times[checkout].append(_cpu_of_children() - start_s)
    return [mean(times) for times in cpu_times.values()]


def _cpu_of_children() -> float:
    times = os.times()
    return times.children_user + times.children_system


def measure_interleaved(checkouts: Sequence[Checkout], command_args: Sequence[str], seconds: float) -> list[float]:
    """Return the command's mean CPU time in each checkout, including child processes.

    Repeats the command until the finished runs of each checkout add up to `seconds`. Raises BenchmarkError.
    """
    cpu_times: dict[Checkout, list[float]] = {checkout: [] for checkout in checkouts}
    running: dict[Checkout, subprocess.Popen[bytes]] = {}
    try:
        while min(map(sum, cpu_times.values())) < seconds:
            for checkout in checkouts:
                process = running[checkout] = running.get(checkout) or checkout.start(command_args)
                os.killpg(process.pid, signal.SIGCONT)
                time.sleep(SLICE_S)
                os.killpg(process.pid, signal.SIGSTOP)
                exited, status, usage = os.wait4(process.pid, os.WNOHANG)
                if exited:
                    running.pop(checkout).returncode = status
                    with suppress(ProcessLookupError):  # The helpers of `multiprocessing` would stay paused forever.
                        os.killpg(process.pid, signal.SIGKILL)
                    if status:
                        raise checkout.failure(command_args)
                    cpu_times[checkout].append(usage.ru_utime + usage.ru_stime)
    finally:
        for process in running.values():
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
    return [mean(times) for times in cpu_times.values()]


def _server_pids(checkout: Checkout) -> list[int]:
    return [int(file.read_text().split()[0]) for file in checkout.folder.glob("clusters/*/*/pid")]


def _idle_demos(checkouts: Sequence[Checkout]) -> list[float]:
    """Run the demos concurrently, and return the CPU seconds per minute for each one and its servers.

    Raises BenchmarkError.
    """
    with ExitStack() as stack:
        arguments = ["demo", "-http-port=0", "-rpc-port=0"]
        demos = [stack.enter_context(checkout.start(arguments)) for checkout in checkouts]
        for demo in demos:
            stack.callback(demo.send_signal, signal.SIGINT)
        time.sleep(IDLE_S)
        servers = [_server_pids(checkout) for checkout in checkouts]
        if not all(servers):
            raise BenchmarkError("a demo failed to start")
        pids = [[demo.pid, *group] for demo, group in zip(demos, servers, strict=True)]
        initial_cpu = [sum(map(cpu_s, group)) for group in pids]
        time.sleep(IDLE_S)
        return [
            (sum(map(cpu_s, group)) - initial) * 60 / IDLE_S for group, initial in zip(pids, initial_cpu, strict=True)
        ]


if __name__ == "__main__":
    run(lambda: main(sys.argv[1:]))
