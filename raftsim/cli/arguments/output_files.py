"""Checks a command's output files before its work starts, and names them once they're written."""

import os
import sys
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

import click

from raftsim.base.derived_files import FileKind
from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.base.input_files import is_input
from raftsim.base.quoting import escaped
from raftsim.base.report_kinds import REPORT_DATA, data_file
from raftsim.trace.trace_parts import TRACE_INDEX, parts_file

_STANDARD_STREAMS: Final = (1, 2)


class OutputFiles:
    """The files that a command is going to write. Adding one fails if it can't be written, or if data would be lost.

    Create this after loading the `inputs`, so that the code that they import is protected too. An option whose file is
    None or empty is ignored.
    """

    def __init__(self, inputs: Iterable[str] = ()) -> None:
        self._inputs = list(inputs)
        self._options: dict[object, str] = {}  # by the file's identity

    def add(self, option: str, file: str | None) -> None:
        """Add the file in `-option`. The user named it, so it may be replaced."""
        if file:
            self._add(option, Path(file), file)

    def add_new(self, option: str, file: str | None) -> None:
        """Add the file in `-option`, which must not exist."""
        self.add(option, file)
        if file and os.path.lexists(file):
            raise _already_exists(file, BAD_INPUT)

    def add_derived(self, option: str, path: Path, kind: FileKind) -> None:
        """Add a file whose name is derived from `-option`. It may only replace a file of the same kind."""
        self._add(option, path, str(path))
        try:
            kind.check(path)
        except OSError as error:
            raise Failure(f"-{option}: can't write {path}: {error.strerror}", code=BAD_INPUT) from None
        if _is_redirect_target(path):
            raise Failure(f"-{option}: can't write {path}: this command's output is redirected to it", code=BAD_INPUT)

    def paths_in(self, directory: Path) -> list[Path]:
        """Return a directory's files, including those that have been added but don't exist yet."""
        planned = (Path(identity) for identity in self._options if isinstance(identity, str))
        names = (path.name for path in planned if str(path.parent) == os.path.realpath(directory))
        return sorted({*directory.glob("*"), *map(directory.joinpath, names)})

    def add_report(self, file: str | None) -> None:
        """Add the page in `-report`, and its data."""
        if file is None:
            return
        if Path(file).suffix not in (".html", ".htm"):
            click.get_current_context().fail(f"-report: the filename must end in .html, got {file!r}")
        self.add("report", file)
        self.add_derived("report", data_file(file), REPORT_DATA)

    def _add(self, option: str, path: Path, name: str) -> None:
        if is_input(path, self._inputs):
            raise Failure(f"-{option}: can't overwrite {name} because it's an input to this command", code=BAD_INPUT)
        if reason := _unwritable(path):
            click.get_current_context().fail(f"-{option}: can't write {name}: {reason}")
        if (identity := _identity(path)) is None:
            return
        if identity in self._options:
            raise Failure(f"-{self._options[identity]} and -{option} would both write {name}", code=BAD_INPUT)
        self._options[identity] = option


def announce_file(label: str, file: str | Path | None) -> None:
    """Name a file that was written, unless it's a device or a pipe. This uses stderr, because scripts read stdout."""
    if file and os.path.isfile(file):
        if sys.stdout is not None:
            sys.stdout.flush()
        print(f"{label[0].upper()}{label[1:]}: {escaped(str(file))}", file=sys.stderr)


def announce_report(file: str, *, as_json: bool) -> None:
    announce_file(REPORT_DATA.label, data_file(file))
    if as_json:
        announce_file("report", file)
    else:
        print(f"Report: {file}")


def announce_trace(file: str | Path | None) -> None:
    announce_file("trace", file)
    if file and TRACE_INDEX.is_at(parts_file(file)):
        announce_file(TRACE_INDEX.label, parts_file(file))


def write_new(path: str | Path, text: str, code: int = BAD_INPUT) -> None:
    """Write a new file, or raise Failure with the exit code `code` if the file already exists."""
    try:
        with Path(path).open("x", encoding="utf-8") as file:
            file.write(text)
    except FileExistsError:
        raise _already_exists(path, code) from None
    except OSError as error:
        raise Failure(f"can't write {path}: {error.strerror}", code=BAD_INPUT) from None


def _already_exists(path: str | Path, code: int) -> Failure:
    return Failure(f'File "{path}" already exists', code=code)


def _unwritable(path: Path) -> str:
    if not path.parent.is_dir():
        return f"the directory {path.parent} doesn't exist"
    if path.is_dir():
        return "it's a directory"
    return "" if os.access(path if path.exists() else path.parent, os.W_OK) else "permission denied"


def _identity(path: Path) -> object:
    """Return a value that's equal for all names of a file, or None for a device or a pipe, which outputs can share."""
    if not path.exists():
        return os.path.realpath(path)
    status = path.stat()
    return (status.st_dev, status.st_ino) if path.is_file() else None


def _is_redirect_target(path: Path) -> bool:
    for descriptor in _STANDARD_STREAMS:
        with suppress(OSError):
            if os.path.samestat(path.stat(), os.fstat(descriptor)):
                return True
    return False
