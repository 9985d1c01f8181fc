"""Finds the sessions that cover the differences between two commits. covering_sessions.toml has the rules."""

import re
import subprocess
import tomllib
from collections.abc import Sequence
from functools import cache
from pathlib import Path, PurePosixPath

RULES = Path(__file__).with_suffix(".toml")
CHANGELOG = "CHANGELOG.md"
VERSION_FILE = "raftsim/__init__.py"


class CheckError(Exception):
    """Raised when the check can't start or continue."""


def output_of(*command: str) -> str:
    result = subprocess.run(command, capture_output=True, encoding="utf-8", check=False)
    if result.returncode != 0:
        raise CheckError(f"`{' '.join(command)}` failed:\n{result.stderr.rstrip()}")
    return result.stdout


@cache
def changed_files(old: str, new: str) -> list[str]:
    """Return the files that differ, except for the changelog and the version number, which a release changes last."""
    paths = output_of("git", "diff", "--name-only", "--no-renames", "-z", old, new, "--").split("\0")[:-1]
    ignored = (CHANGELOG, VERSION_FILE) if _unversioned(old) == _unversioned(new) else (CHANGELOG,)
    return [path for path in paths if path not in ignored]


def _unversioned(commit: str) -> str:
    source = output_of("git", "show", f"{commit}:{VERSION_FILE}")
    return re.sub(r'^__version__ = "[\w.+!]+"$', "__version__", source, count=1, flags=re.MULTILINE)


def covering(paths: Sequence[str], sessions: Sequence[str]) -> list[str]:
    """Return those of `sessions` that cover any of the files, as they're checked out."""
    table = tomllib.loads(RULES.read_text(encoding="utf-8"))
    names = set()
    for path in paths:
        rules = [rule for rule in table["rules"] if _matches(rule, PurePosixPath(path))]
        if not rules:
            return list(sessions)
        names.update(table["always"], *(rule["sessions"] for rule in rules))
        names.update(*(table["markers"].get(marker, ()) for marker in _markers(Path(path))))
    return [session for session in sessions if session.partition("(")[0] in names]


def _matches(rule: dict[str, list[str]], path: PurePosixPath) -> bool:
    packages = (f"{top}/{package}/**" for top in ("raftsim", "tests") for package in rule.get("packages", ()))
    return any(map(path.full_match, (*packages, *rule.get("paths", ()))))


def _markers(path: Path) -> list[str]:
    is_test = path.full_match("tests/**/*.py") and path.exists()
    return re.findall(r"\bmark\.(\w+)", path.read_text(encoding="utf-8")) if is_test else []
