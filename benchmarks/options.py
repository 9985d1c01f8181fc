"""Provide the benchmarks' shared command-line options, and helpers for running a benchmark and its cluster."""

import argparse
import signal
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from benchmarks.isolation import isolate
from benchmarks.report import progress
from benchmarks.systems import SERVERS, BenchmarkError, Cluster, System
from raftsim.cli.compiled_form import builds_directory

MAX_COUNT = 10_000_000
MAX_SECONDS = 3600
MAX_SERVERS = 9  # per cluster, because they all run on this machine


def bare_parser(module: str, purpose: str) -> argparse.ArgumentParser:
    """Return a parser that supports -help, which argparse would otherwise read as -h with a value."""
    options = argparse.ArgumentParser(prog=f"python -m benchmarks.{module}", description=purpose, add_help=False)
    options.add_argument("-h", "-help", action="help", help="show this help and exit")
    return options


def parser(module: str, purpose: str, systems: Sequence[System]) -> argparse.ArgumentParser:
    """Return a parser with -json and -markdown, plus -systems if `systems` isn't empty."""
    options = bare_parser(module, purpose)
    options.add_argument("-json", type=_new_file, metavar="FILE", help="write all measurements to FILE")
    options.add_argument("-markdown", type=_new_file, metavar="FILE", help="write the command line and tables to FILE")
    if systems:
        names = [system.name for system in systems]
        options.add_argument(
            "-systems",
            type=some_of(names),
            default=names,
            help=f"systems to measure: {', '.join(names)} (default: all)",
        )
    return options


def _new_file(text: str) -> Path:
    """Parse an output path, rejecting an invalid one before the long measurement starts."""
    path = Path(text)
    if path.is_dir() or not path.parent.is_dir():
        raise argparse.ArgumentTypeError(f"can't write a file at {text}")
    return path


def duration(text: str) -> float:
    """Parse a number of seconds. Raises ValueError or ArgumentTypeError."""
    number = float(text)
    if not 0 < number <= MAX_SECONDS:
        raise argparse.ArgumentTypeError(f"must be greater than 0 and at most {MAX_SECONDS}, got {text}")
    return number


def sizes(text: str) -> list[int]:
    """Parse a list of cluster sizes, such as 3,5,7."""
    values = counts(text)
    if max(values) > MAX_SERVERS:
        raise argparse.ArgumentTypeError(f"a cluster can have at most {MAX_SERVERS} servers, got {text}")
    return values


def counts(text: str) -> list[int]:
    """Parse a list of positive integers, such as 1,16,64."""
    return [count(item) for item in text.split(",")]


def count(text: str) -> int:
    """Parse a positive integer. Raises ValueError or ArgumentTypeError."""
    number = int(text)
    if not 0 < number <= MAX_COUNT:
        raise argparse.ArgumentTypeError(f"must be an integer from 1 to {MAX_COUNT}, got {text}")
    return number


def some_of(known: Sequence[str]) -> Callable[[str], list[str]]:
    """Return a parser for a comma-separated list of values from `known`."""

    def parse(text: str) -> list[str]:
        names = text.split(",")
        unknown = [name for name in names if name not in known]
        if unknown:
            raise argparse.ArgumentTypeError(f"invalid choice {unknown[0]!r} (choose from {', '.join(known)})")
        return names

    return parse


def present(systems: Sequence[System], names: Sequence[str]) -> list[System]:
    """Return the systems in `names` that can run on this machine, and print why any others are skipped."""
    selected = [system for system in systems if system.name in names]
    for system in selected:
        reason = system.missing()
        if reason:
            progress(f"{system.name}: skipped: {reason}")
    return [system for system in selected if not system.missing()]


@contextmanager
def running(system: System, servers: int = SERVERS) -> Iterator[Cluster]:
    """Run a new cluster in a temporary directory, and remove both when the block exits."""
    with tempfile.TemporaryDirectory(prefix="raftsim-benchmark-") as directory:
        cluster = system.start(Path(directory), servers)
        try:
            yield cluster
        finally:
            cluster.stop()


def run(main: Callable[[], None]) -> None:
    """Run `main` as a program. SIGTERM cleans up like Ctrl-C, and a BenchmarkError is printed on one line."""
    signal.signal(signal.SIGTERM, _exit_once)
    builds = builds_directory()
    isolate()
    if builds.is_dir():  # Some benchmarks measure the build from `raftsim compile`.
        builds_directory().symlink_to(builds)
    try:
        main()
    except BenchmarkError as error:
        sys.exit(f"error: {error}")
    except KeyboardInterrupt:
        sys.exit(130)


def _exit_once(*_: object) -> None:
    # `timeout` sends SIGTERM twice. A second exception would interrupt the cleanup, and can deadlock `subprocess`.
    signal.signal(signal.SIGTERM, lambda *_: None)
    sys.exit(1)
