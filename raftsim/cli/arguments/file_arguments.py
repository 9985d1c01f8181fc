"""Validates file arguments: reads input files, checks that outputs are writable, and protects inputs."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable, Mapping
from contextlib import AbstractContextManager
from pathlib import Path

import click

from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.base.text_files import decode_text


def read_text(path: str, most_bytes: int) -> str:
    """The text of the file, or of standard input if `path` is `-`, without a byte-order mark. Raises Failure."""
    try:
        if path == "-":
            data = sys.stdin.buffer.read(most_bytes + 1)
        else:
            with Path(path).open("rb") as file:
                data = file.read(most_bytes + 1)
    except (OSError, ValueError) as error:
        reason = error.strerror if isinstance(error, OSError) else str(error)
        raise Failure(f"Error opening file: {path}: {reason}") from error
    if len(data) > most_bytes:
        raise Failure(f"Error reading file: {path}: larger than {most_bytes} bytes")
    try:
        return decode_text(data)
    except UnicodeDecodeError as error:
        raise Failure(f"Error reading file: {path}: not UTF-8 text") from error


def check_writable(option: str, file: str) -> None:
    """Fail with wrong usage if the file of `-option` cannot be written. Call it before the work starts."""
    path = Path(file)
    if not path.parent.is_dir():
        reason = f"there is no folder {path.parent}"
    elif path.is_dir():
        reason = "it is a folder"
    elif not os.access(path if path.exists() else path.parent, os.W_OK):
        reason = "permission denied"
    else:
        return
    click.get_current_context().fail(f"-{option}: {file} cannot be written: {reason}")


def check_report_file(file: str) -> None:
    """Fail with wrong usage if `file` is no .html file, or if it or its .json file cannot be written."""
    path = Path(file)
    if path.suffix not in (".html", ".htm"):
        click.get_current_context().fail(f"-report: its name must end in .html, got {file!r}")
    for written in (path, path.with_suffix(".json")):
        check_writable("report", str(written))


def write_new(path: str | Path, text: str, code: int = BAD_INPUT) -> None:
    """Create a file. Raises Failure with this exit code if there is one."""
    try:
        with Path(path).open("x", encoding="utf-8") as file:
            file.write(text)
    except FileExistsError:
        raise Failure(f'File "{path}" already exists', code=code) from None
    except OSError as error:
        raise Failure(f"{path} cannot be written: {error.strerror}", code=BAD_INPUT) from None


def refuse_input_as_output(inputs: Iterable[str], outputs: Mapping[str, str | None]) -> None:
    """Raises Failure if one of `outputs`, by the name of its option, is one of the files `inputs`."""
    read = [file for file in inputs if os.path.exists(file)]
    for option, file in outputs.items():
        if file and os.path.exists(file) and any(os.path.samefile(file, other) for other in read):
            raise Failure(f"-{option}: {file} is a file that this command reads", code=BAD_INPUT)


def bad_traces() -> AbstractContextManager[None]:
    """Turn BadTrace into the failure of the command."""
    from raftsim.trace.file import BadTrace

    return failing(BadTrace, code=BAD_INPUT)
