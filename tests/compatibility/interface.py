"""Commands with their options, and routes with their parameters.

`python -m tests.compatibility.interface DIRECTORY` records this version's interface, as make.sh does for a release.
"""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import raftsim.http
from tests.cli.golden import helps

Interface = dict[str, list[str]]


def commands() -> Interface:
    """The options in the help of each command."""
    return {
        path: sorted(set(re.findall(r"(?:^  |, )(-[a-z][\w-]*)(?==|,|$)", text, re.MULTILINE)))
        for path, text in helps().items()
    }


def routes() -> Interface:
    """The parameters of each method and path of the HTTP API."""
    document = json.loads(next(Path(raftsim.http.__path__[0]).rglob("openapi.json")).read_text())
    return {
        f"{method.upper()} {path}": sorted({_name(one, document) for one in _parameters(item, method)})
        for path, item in document["paths"].items()
        for method in item
        if method != "parameters"
    }


def _parameters(item: Mapping[str, Any], method: str) -> list[Mapping[str, str]]:
    """Return a method's parameters. A POST without any uses PUT's, because the file describes them only once."""
    own = item[method].get("parameters") or (item.get("put", {}).get("parameters", []) if method == "post" else [])
    return [*item.get("parameters", []), *own]


def _name(parameter: Mapping[str, str], document: Any) -> str:
    """Of a parameter, or of a reference to one."""
    if "$ref" in parameter:
        parameter = document["components"]["parameters"][parameter["$ref"].rpartition("/")[2]]
    return parameter["name"]


def write(path: Path, interface: Interface) -> None:
    """A line for each command or route."""
    lines = (f"  {json.dumps(name)}: {json.dumps(words)}" for name, words in interface.items())
    path.write_text("{\n" + ",\n".join(lines) + "\n}\n")


if __name__ == "__main__":
    write(Path(sys.argv[1], "commands.json"), commands())
    write(Path(sys.argv[1], "routes.json"), routes())
