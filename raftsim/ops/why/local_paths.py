"""Removes a local cluster's paths from a verdict, for viewers who have no token."""

import os
import re
import shlex
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

_OWNERS_COMMAND: Final = "raftsim why"  # prints the real commands


def without_local_paths(verdict: Mapping[str, Any], directory: Path) -> dict[str, Any]:
    """Make the paths in a verdict's JSON data relative to the cluster's directory, and replace their commands."""
    forms = {os.fspath(path) for path in (directory.absolute(), directory.resolve())}
    forms |= {shlex.quote(f"{form} ")[1:-2] for form in forms}  # as they appear between a shell's quotes
    prefix = re.compile(f"(?:{'|'.join(map(re.escape, sorted(forms, key=len, reverse=True)))}){re.escape(os.sep)}?")

    def hide(value: Any, key: str = "") -> Any:
        if isinstance(value, Mapping):
            return {name: hide(item, name) for name, item in value.items()}
        if isinstance(value, list):
            return [hide(item) for item in value]
        if isinstance(value, str) and prefix.search(value):
            return _OWNERS_COMMAND if key == "command" else prefix.sub("", value)
        return value

    return {name: hide(value, name) for name, value in verdict.items()}
