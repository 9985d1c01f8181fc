"""Commands with their options, and routes and Python names with their parameters.

`python -m tests.compatibility.interface DIRECTORY` records this version's interface, as record_commit.py does.
"""

import inspect
import json
import re
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any, is_typeddict

import raftsim.http
from raftsim.base.signatures import signature_of
from raftsim.scenario import Cluster
from raftsim.scenario.cluster_options import OPTIONS
from tests.cli.golden import helps
from tests.docs.python_api import MODULES, PRIVATE_CONSTRUCTORS, public_members, public_objects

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


def python_names() -> Interface:
    """The parameters of each name in the Python API reference."""
    return {name: python_parameters(value) for name, value in python_objects().items()}


def python_objects() -> dict[str, Any]:
    objects = {}
    for module in MODULES:
        for name, value in public_objects(module).items():
            objects[f"{module}:{name}"] = None if name in PRIVATE_CONSTRUCTORS else value
            if inspect.isclass(value):
                objects |= {f"{module}:{name}.{member}": getattr(value, member) for member in _members(value)}
    return objects


def _members(cls: type) -> list[str]:
    """Return a class's public members, including those of the `Cluster` that it extends."""
    return [*public_members(cls), *(public_members(Cluster) if Cluster in cls.__bases__ else ())]


def python_parameters(value: Any) -> list[str]:
    """Return the named parameters of a function or constructor, or the keys of a TypedDict."""
    if is_typeddict(value):
        return sorted(value.__annotations__)
    function = value.__init__ if inspect.isclass(value) else value
    if not (inspect.isfunction(function) or inspect.ismethod(function)):
        return []
    parameters = signature_of(function).parameters.values()
    named = (inspect.Parameter.POSITIONAL_OR_KEYWORD, inspect.Parameter.KEYWORD_ONLY)
    names = [parameter.name for parameter in parameters if parameter.kind in named and parameter.name != "self"]
    if any(
        parameter.annotation in ("Unpack[ClusterOptions]", "Unpack[ClusterSettingKeys]") for parameter in parameters
    ):
        names += sorted(OPTIONS - {*names})
    return [*names, second_name] if (second_name := getattr(function, "second_name", "")) else names


def write(path: Path, interface: Interface) -> None:
    """A line for each command, route, or name."""
    lines = (f"  {json.dumps(name)}: {json.dumps(words)}" for name, words in interface.items())
    path.write_text("{\n" + ",\n".join(lines) + "\n}\n")


if __name__ == "__main__":
    write(Path(sys.argv[1], "commands.json"), commands())
    write(Path(sys.argv[1], "routes.json"), routes())
    write(Path(sys.argv[1], "python.json"), python_names())
