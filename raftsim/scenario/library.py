"""Finds scenarios by name: the files in ./scenarios and the bundled ones."""

from __future__ import annotations

import re
import shlex
from collections.abc import Collection
from difflib import get_close_matches
from pathlib import Path
from typing import Final

from raftsim.base.data_files import shipped
from raftsim.scenario.language.problems import BadScenario, Problem

FOLDER: Final = "scenarios"
_END: Final = ".yaml"
_PROGRAM: Final = ".py"
_PAPER: Final = re.compile("^paper: (.*)", re.MULTILINE)


def names() -> dict[str, Path]:
    """The file of every scenario by its name, sorted. A file in ./scenarios hides a bundled one of the same name."""
    paths: dict[str, Path] = {}
    for folder in (shipped(FOLDER), Path(FOLDER)):
        try:
            paths |= {path.stem: path for path in folder.glob(f"*{_END}")}
        except OSError:  # an unreadable folder has no scenarios
            continue
    return dict(sorted(paths.items()))


def groups() -> dict[str, dict[str, Path]]:
    """The bundled scenarios that have a folder of their own, by its name, in the order of the paper.

    Their names contain that of the folder, as in `lectures/election`.
    """
    folders = sorted(shipped(FOLDER).glob("*/"))
    return {
        folder.name: {f"{folder.name}/{path.stem}": path for path in sorted(folder.glob(f"*{_END}"), key=_section)}
        for folder in folders
    }


def _section(path: Path) -> str:
    """The section of the paper that a bundled scenario is about."""
    found = _PAPER.search(path.read_text(encoding="utf-8"))
    return found[1] if found else ""


def is_own(path: Path) -> bool:
    """Whether this file of `names` is in ./scenarios."""
    return not path.is_absolute()


def find(name: str) -> tuple[Path, str]:
    """The file for an argument of the command line, and the name under which it is found again.

    A path need not exist. Raises BadScenario for an unknown name.
    """
    if "/" in name or name.endswith(_PROGRAM) or Path(name).is_file():
        group = {} if Path(name).exists() else groups().get(name.partition("/")[0], {})
        return group.get(name, Path(name)), name
    known = names()
    stem = name.removesuffix(_END)
    path = known.get(stem)
    if path is None:
        raise BadScenario(name, [Problem(1, 1, f"there is no such scenario{_guess(stem, known)}")])
    return path, str(path) if is_own(path) else stem


def shell_word(name: str) -> str:
    """The name of a scenario as it is typed in a shell.

    A name that begins with `-` is the option `-do` with steps, which are quoted already.
    """
    return name if name.startswith("-") else shlex.quote(name)


def _guess(stem: str, known: Collection[str]) -> str:
    """A similar name, or a file of that name outside the folder, as a hint in a message."""
    file = f"{stem}{_END}"
    near = [file] if Path(file).is_file() else get_close_matches(stem, known, n=1)
    return f" (did you mean {near[0]}?)" if near else "; 'raftsim list' shows those that have a name"
