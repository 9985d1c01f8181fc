"""Report benchmark results. Progress goes to stderr, and the machine description and tables go to stdout or files."""

import json
import os
import platform
import shlex
import subprocess
import sys
from argparse import Namespace
from collections.abc import Sequence
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path
from typing import Any

import raftsim

Row = dict[str, Any]  # one measurement
Cells = list[list[str]]  # a table whose first row is the header

_LOAD_BEFORE = os.getloadavg()[0]  # the load average before the benchmark started


def progress(line: str) -> None:
    sys.stderr.write(f"{line}\n")
    sys.stderr.flush()


def say(line: str = "") -> None:
    sys.stdout.write(f"{line}\n")


def machine() -> str:
    """Describe the hardware, the load average, and the versions of the software being measured."""
    cpu = next((line.partition(":")[2].strip() for line in _lines("/proc/cpuinfo") if "model name" in line), "?")
    memory_kb = next((int(line.split()[1]) for line in _lines("/proc/meminfo") if line.startswith("MemTotal")), 0)
    packages = [f"{name} {_version(name)}" for name in ("uvloop", "aiohttp", "msgpack", "PySyncObj")]
    return (
        f"{os.cpu_count()} x {cpu}, {memory_kb / 2**20:.0f} GB, {platform.system()} {platform.release()}, "
        f"load average {_LOAD_BEFORE:.1f} at the start.\n"
        f"raftsim {raftsim.__version__}, {platform.python_implementation()} {platform.python_version()},\n"
        f"{', '.join(packages)}, etcd {_etcd_version()}."
    )


def table(rows: Sequence[Sequence[str]]) -> str:
    """Format a Markdown table. The first row is the header."""
    widths = [max(len(cell) for cell in column) for column in zip(*rows, strict=True)]
    lines = [" | ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)) for row in rows]
    lines.insert(1, " | ".join("-" * width for width in widths))
    return "\n".join(f"| {line} |" for line in lines)


def publish(
    files: Namespace, benchmark: str, args: Sequence[str], rows: list[Row], tables: Sequence[Cells], note: str = ""
) -> None:
    """Print the tables, followed by `note`, and write any requested files.

    The -json file receives the measurements, and the -markdown file receives the command line and tables.
    """
    formatted = "\n\n".join(filter(None, [*map(table, tables), note]))
    say(f"{machine()}\n\n{formatted}")
    if files.json:
        document = {"benchmark": benchmark, "machine": machine(), "arguments": list(args), "rows": rows}
        files.json.write_text(json.dumps(document, indent=2) + "\n")
    if files.markdown:
        command_args = shlex.join(arg for arg in args if not arg.startswith(("-json=", "-markdown=")))
        files.markdown.write_text(f"`{f'python -m benchmarks.{benchmark} {command_args}'.rstrip()}`\n\n{formatted}\n")


def _version(package: str) -> str:
    try:
        return version(package)
    except PackageNotFoundError:
        return "absent"


def _etcd_version() -> str:
    try:
        output = subprocess.run(["etcd", "--version"], capture_output=True, text=True, timeout=10, check=True).stdout
    except OSError, subprocess.SubprocessError:
        return "absent"
    return output.partition("\n")[0].rpartition(" ")[2]


def _lines(path: str) -> list[str]:
    try:
        return Path(path).read_text().splitlines()
    except OSError:
        return []
