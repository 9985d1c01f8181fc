"""Look up scenarios by name, in ./scenarios and among the bundled scenarios."""

import re
import shlex
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from difflib import get_close_matches
from pathlib import Path
from typing import Final

from raftsim.base.data_files import bundled_directory
from raftsim.scenario.language.problems import BadScenario, Problem

DIRECTORY: Final = "scenarios"
_YAML: Final = ".yaml"
_PROGRAM: Final = ".py"
_PAPER: Final = re.compile("^paper: (.*)", re.MULTILINE)


def names() -> dict[str, Path]:
    """Map each scenario name to its file, in sorted order.

    A file in ./scenarios takes precedence over a bundled scenario with the same name.
    """
    paths: dict[str, Path] = {}
    for directory in (bundled_directory(DIRECTORY), Path(DIRECTORY)):
        try:
            paths |= {path.stem: path for path in directory.glob(f"*{_YAML}")}
        except OSError:  # Treat an unreadable directory as empty.
            continue
    return dict(sorted(paths.items()))


def groups() -> dict[str, dict[str, Path]]:
    """Return the bundled scenarios in subdirectories, grouped by directory and sorted by section of the paper.

    Each name includes its directory, as in `lectures/election`.
    """
    directories = sorted(bundled_directory(DIRECTORY).glob("*/"))
    return {
        directory.name: {
            f"{directory.name}/{path.stem}": path for path in sorted(directory.glob(f"*{_YAML}"), key=_section)
        }
        for directory in directories
    }


def _section(path: Path) -> str:
    """Return the section of the paper that a bundled scenario covers."""
    match = _PAPER.search(path.read_text(encoding="utf-8"))
    return match[1] if match else ""


def is_user_scenario(path: Path) -> bool:
    """Return whether a path from `names` is in ./scenarios rather than bundled."""
    return not path.is_absolute()


def find(name: str) -> tuple[Path, str]:
    """Resolve a command-line argument to a file, and return it with a name that resolves to the same file.

    If the argument is a path, it doesn't have to exist. Raises BadScenario for an unknown name.
    """
    if "/" in name or name.endswith(_PROGRAM) or Path(name).is_file():
        group = {} if Path(name).exists() else groups().get(name.partition("/")[0], {})
        return group.get(name, Path(name)), name
    known = names()
    stem = name.removesuffix(_YAML)
    path = known.get(stem)
    if path is None:
        message = f"scenario not found{_hint(stem, known)}. Run 'raftsim list' to see the available scenarios"
        raise BadScenario(name, [Problem.without_position(message)])
    return path, str(path) if is_user_scenario(path) else stem


def scenario_files(arguments: Iterable[str]) -> Iterator[str]:
    """Yield the file of each argument that `find` can resolve."""
    for argument in arguments:
        with suppress(BadScenario):
            yield str(find(argument)[0])


def shell_quote(name: str) -> str:
    """Quote a scenario name for the shell.

    A name that starts with `-` is a `-do` option, whose steps are already quoted. Unprintable characters become
    escape sequences in `$'...'`, which keeps the command on one line.
    """
    if name.startswith("-"):
        return name
    if name.isprintable():
        return shlex.quote(name)
    return "$'" + "".join(char if char.isprintable() and char not in "'\\" else _octal(char) for char in name) + "'"


def _octal(char: str) -> str:
    return "".join(f"\\{byte:03o}" for byte in char.encode(errors="surrogateescape"))


def _hint(stem: str, known: Collection[str]) -> str:
    """Return a hint that suggests a matching file in the working directory or a similar scenario name, if any."""
    file = f"{stem}{_YAML}"
    matches = [file] if Path(file).is_file() else get_close_matches(stem, known, n=1)
    return f" (did you mean {matches[0]}?)" if matches else ""
