"""Derive server names from paths. For example, `n1.log`, `n1.log.2.gz`, and `n1/logs/nomad.log` all refer to n1."""

import re
from collections import Counter
from collections.abc import Collection
from pathlib import Path
from typing import Final

from raftsim.ops.logs.message_table import ANY_PROGRAM

_SUFFIX: Final = re.compile(
    r"(?:\.(?:log|txt|jsonl?|csv|tsv|md|out|err|gz|xz|bz2|tar|tgz|zip)(?:\.\d{1,9})?|-\d{8,20}|-\d{4}-\d\d-\d\d)$"
)
_GENERIC: Final = re.compile(
    rf"{ANY_PROGRAM}|servers?|agent|syslog|messages|journal|monitor|logs?|var|(?:std)?(?:out|err)|\d*|-"
)


def server_names(paths: Collection[str]) -> dict[str, str]:
    """Return the server name for each path, or "" if the path doesn't suggest one."""
    stems = {path: _stem(Path(path).name) for path in paths}
    directories = _distinguishing_directories(paths)
    directories_per_stem = Counter(stem for stem, _ in {(stems[path], directories[path]) for path in paths})
    specific_stems = {stem for stem in stems.values() if not _GENERIC.fullmatch(stem)}
    is_ambiguous = any(directories_per_stem[stem] > 1 for stem in specific_stems)
    has_one_stem = len(directories_per_stem) == 1
    names = {}
    for path, stem in stems.items():
        directory = directories[path]
        if stem not in specific_stems:
            names[path] = directory or ("" if has_one_stem else stem)
        elif is_ambiguous and directory:
            names[path] = directory if len(specific_stems) == 1 else f"{directory}/{stem}"
        else:
            names[path] = stem
    return names


def _stem(name: str) -> str:
    for _ in range(5):
        name = _SUFFIX.sub("", name)
    return name


def _distinguishing_directories(paths: Collection[str]) -> dict[str, str]:
    """Return each path's innermost directory that isn't shared by all paths. Specific names are preferred."""
    parents = {path: [_stem(part) for part in Path(path).absolute().parent.parts] for path in paths}
    occurrences = Counter(part for parts in parents.values() for part in set(parts))
    directories = {}
    for path, parts in parents.items():
        distinct = [part for part in parts if occurrences[part] < len(parents)]
        specific = [part for part in distinct if not _GENERIC.fullmatch(part)]
        directories[path] = (specific or distinct or [""])[-1]
    return directories
