"""Generate the Python API reference. Run `python -m tests.docs.python_api` to update the page.

The page has each name's docstring and a summary of each member, so that it's useful in the repository and in
`raftsim guide`. For the site, `.ci/mkdocs_hooks.py` has mkdocstrings render the same names and members in full.
"""

import ast
import inspect
from collections.abc import Iterator
from functools import cached_property
from importlib import import_module
from textwrap import fill
from typing import Any, Protocol, is_typeddict

from raftsim.base.signatures import signature_of
from raftsim.scenario import Cluster
from raftsim.scenario.language.read_steps import VERBS
from tests.docs.tables import REFERENCE

PAGE = REFERENCE / "python-api.md"

# Each public module, with its public names. None means everything that the module exports.
MODULES: dict[str, str | None] = {
    "raftsim.scenario": None,
    "raftsim.testing": None,
    "raftsim.embed": None,
    "raftsim.client": None,
    "raftsim.check": None,
    "raftsim.replicated": None,
    "raftsim.machine": None,
    "raftsim.machine.sessions": None,
    "raftsim.machine.standard": "standard_machine",
    "raftsim.machine.locks": "MAX_LOCKS MAX_NAME_CHARS Lock Locks acquire_command lock_service release_command",
    "raftsim.machine.variables": "put_command",
    "raftsim.sim.world": "World",
    "raftsim.sim.disk": "BYTES DiskModel",
    "raftsim.sim.clients": "Clients Load",
    "raftsim.server.requests": "Command Query",
    "raftsim.bughunt.swarm.swarm_run": "RunResult run",
}
# Listing a member makes it public, so these classes list only some of theirs.
PUBLIC_MEMBERS = {
    "BadScenario": "",
    "CallOutcome": "ok rejection unwrap",
    "ClientTls": "",
    "Clients": "history idle outcomes stop",
    "Locks": "",
    "Map": "",
    "Register": "",
    "Sessions": "",
    "World": "alive call_when_ready crash disk leader readdress request restart run run_until",
}
PRIVATE_MEMBERS = {"Cluster.read"}
# Programs get these objects from a function or a fixture.
PRIVATE_CONSTRUCTORS = {"CallOutcome", "Cluster", "EmbeddedServer", "RaftsimCluster", "TestedCluster", "VirtualCluster"}
# These classes share descriptions with another part of the manual, so those members only get a signature or a name.
SHARED_MEMBERS = {
    "Cluster": (
        "Each of these methods runs the [scenario step](scenario-language.md#steps) with the same name. Pass the "
        'step\'s value first, and its options as keyword arguments, as in `crash("leader", as_="old")`:'
    ),
    "RaftsimCluster": "`RaftsimCluster` has every member of [`Cluster`](#cluster) except {missing}.",
    "VirtualCluster": (
        "`VirtualCluster` has every member of [`Cluster`](#cluster) except {missing}. You must await {awaited}."
    ),
}
FIXTURES = ("RaftsimCluster", "VirtualCluster")
# Constants have no docstrings.
CONSTANTS = {
    "raftsim.check.OK": "The verdict for a linearizable history.",
    "raftsim.check.SOME": "In a list result, a key that exists but whose value wasn't returned.",
    "raftsim.check.UNKNOWN": "The verdict if the check exceeded its budget.",
    "raftsim.check.VIOLATED": "The verdict for a history that isn't linearizable.",
    "raftsim.machine.locks.MAX_LOCKS": "The maximum number of locks.",
    "raftsim.machine.locks.MAX_NAME_CHARS": "The maximum length of a name.",
    "raftsim.machine.sessions.BOUND_REGISTER_PREFIX": "The first bytes of every `bound_register_command`.",
    "raftsim.machine.sessions.FORGOTTEN": "The reason for rejecting a command whose result may have been evicted.",
    "raftsim.machine.sessions.OK": "The outcome of a successful session command.",
    "raftsim.machine.sessions.REFUSED": "The outcome if this copy of a command wasn't applied.",
    "raftsim.machine.sessions.REGISTER_PREFIX": "The first bytes of every `register_command`.",
    "raftsim.machine.sessions.UNKNOWN_SESSION": "The reason for rejecting a command whose session doesn't exist.",
    "raftsim.sim.disk.BYTES": "The `form` of a simulated disk that stores actual bytes.",
}


def text() -> str:
    """Return the expected text of the page. The introduction is written by hand, so it's left unchanged."""
    introduction = PAGE.read_text(encoding="utf-8").partition("\n## `")[0].rstrip()
    paragraphs = [paragraph for module in MODULES for paragraph in _module_section(module) if paragraph]
    return "\n\n".join([introduction, *paragraphs]) + "\n"


def public_objects(module_name: str) -> dict[str, Any]:
    """Return a module's public objects by name, including those that it imports lazily and omits from `__all__`."""
    module = import_module(module_name)
    if listed := MODULES[module_name]:
        names = set(listed.split())
    else:
        imports = (node for node in ast.walk(ast.parse(inspect.getsource(module))) if isinstance(node, ast.alias))
        names = {*module.__all__, *(node.name for node in imports if node.asname == node.name)}
    return {name: getattr(module, name) for name in sorted(names)}


def _module_section(module: str) -> Iterator[str]:
    definitions, short_entries = [], []
    for name, value in public_objects(module).items():
        if not (inspect.isclass(value) or inspect.isfunction(value)):
            assert f"{module}.{name}" in CONSTANTS, f"describe {module}.{name} in CONSTANTS"
            short_entries.append(_item(name, CONSTANTS[f"{module}.{name}"]))
        else:
            definitions.append(value)
    yield f"## `{module}`"
    yield "\n".join(short_entries)
    for definition in definitions:
        yield f"### `{definition.__name__}`"
        yield from _class_section(definition) if inspect.isclass(definition) else _function_section(definition)


def _function_section(function: Any) -> Iterator[str]:
    yield fill(f"`{_call(function.__name__, function)}`", 120)
    yield _docstring(function)


def _class_section(cls: type) -> Iterator[str]:
    public_bases = [base for base in cls.__mro__[1:] if _is_public(base)]
    if issubclass(cls, BaseException):
        yield f"A subclass of `{cls.__bases__[0].__name__}`."
    elif is_typeddict(cls):
        keys = ", ".join(f"`{key}`" for key in sorted(cls.__annotations__))
        yield fill(f"A `TypedDict` with the keys {keys}.", 120)
    elif public_bases:
        yield f"A subclass of `{public_bases[0].__name__}`."
    elif cls.__name__ not in PRIVATE_CONSTRUCTORS and Protocol not in cls.__bases__:
        yield fill(f"`{_call(cls.__name__, cls)}`", 120)
    yield _docstring(cls)
    described, shared = [], []
    for name, label, summary in _members(cls):
        if _is_shared(cls, name, label, summary):
            shared.append((name, label))
        else:
            described.append(_item(label, summary))
    if described:
        yield "Members:"
        yield "\n".join(described)
    if cls.__name__ in FIXTURES:
        missing = ", ".join(f"`{name}`" for name in public_members(Cluster) if name not in public_members(cls))
        awaited = ", ".join(f"`{name}`" for name, label in shared if label.startswith("await "))
        yield fill(SHARED_MEMBERS[cls.__name__].format(missing=missing, awaited=awaited), 120)
    elif shared:
        yield fill(SHARED_MEMBERS[cls.__name__], 120)
        yield "\n".join(f"- `{label}`" for _, label in shared)


def _is_shared(cls: type, name: str, label: str, summary: str) -> bool:
    if cls.__name__ == "Cluster":
        return name in VERBS and VERBS[name].about.startswith(summary)
    if cls.__name__ in FIXTURES:
        return (name, label.removeprefix("await "), summary) in _members(Cluster)
    return False


def public_members(cls: type) -> list[str]:
    """Return the names of a class's public members, except those that it inherits from another public class."""
    if cls.__name__ in PUBLIC_MEMBERS:
        return PUBLIC_MEMBERS[cls.__name__].split()
    inherited = {ancestor for base in cls.__mro__[1:] if _is_public(base) for ancestor in base.__mro__}
    owners = [base for base in cls.__mro__ if base not in inherited and base.__module__.startswith("raftsim.")]
    names = sorted({name for owner in owners for name in vars(owner) if not name.startswith("_")})
    return [name for name in names if f"{cls.__name__}.{name}" not in PRIVATE_MEMBERS]


def _members(cls: type) -> Iterator[tuple[str, str, str]]:
    """Yield the name, label, and summary of each public method and property."""
    for name in public_members(cls):
        member = getattr(cls, name)
        if isinstance(member, property | cached_property):
            label = name
        elif inspect.isfunction(member) or inspect.ismethod(member):
            label = _call(name, member)
        else:
            continue  # Fields appear as the constructor's parameters.
        yield name, label, _summary(cls, name)


def _summary(cls: type, name: str) -> str:
    docstring = inspect.getdoc(getattr(cls, name))
    assert docstring, f"{cls.__name__}.{name} has no docstring"
    return " ".join(docstring.partition("\n\n")[0].split())


def _is_public(cls: type) -> bool:
    return any(cls is value for module in MODULES for value in public_objects(module).values())


def _docstring(definition: Any) -> str:
    # A dataclass without a docstring gets its signature as one.
    is_missing = not definition.__doc__ or definition.__doc__.startswith(f"{definition.__name__}(")
    assert not is_missing, f"{definition.__qualname__} has no docstring"
    return inspect.cleandoc(definition.__doc__)


def _call(name: str, function: Any) -> str:
    """Return a signature without types or complex defaults, whose text depends on the Python version."""
    parameters = [
        parameter.replace(annotation=parameter.empty, default=_shown_default(parameter.default))
        for parameter in signature_of(function).parameters.values()
        if parameter.name != "self"
    ]
    signature = str(inspect.Signature(parameters)).replace("=Ellipsis", "=...")
    return f"{'await ' if inspect.iscoroutinefunction(function) else ''}{name}{signature}"


def _shown_default(default: object) -> object:
    return default if default is inspect.Parameter.empty or isinstance(default, str | int | float | None) else ...


def _item(label: str, description: str) -> str:
    line = " ".join(f"- `{label}`: {description}".split())
    return fill(line, 120, subsequent_indent="  ", break_on_hyphens=False)


if __name__ == "__main__":
    PAGE.write_text(text(), encoding="utf-8")
