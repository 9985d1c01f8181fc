"""The `Mutant` class, and the functions that patch a bug into the server's code."""

import dataclasses
import sys
from collections.abc import Callable, Container, Iterator
from inspect import getattr_static, getdoc, getsource
from pkgutil import resolve_name
from textwrap import dedent
from types import ModuleType
from typing import Any, Final

from raftsim.base.tiers import AGENT, PROTOCOL, Tier

PATCHABLE_PACKAGES: Final = ("raft", "server", "machine", "agent", "network", "client", "http")

# Display labels for the faults in `Mutant.needs`. The keys are JSON values in the output of `raftsim mutants`.
FAULT_LABELS: Final = {
    "bit rot": "bit rot",
    "clock": "clock skew",
    "clog": "stalled link",
    "crash": "crash",
    "delay": "message delay",
    "disk": "disk fault",
    "disk failure": "disk failure",
    "disk stall": "disk stall",
    "drop": "message loss",
    "duplicate": "duplicate messages",
    "hold": "held messages",
    "lost answer": "lost response",
    "membership": "membership change",
    "new address": "address change",
    "partition": "partition",
    "peers.json": "forced recovery",
    "power cut": "power loss",
    "power cut within a write": "power loss during a write",
    "slow disk": "slow disk",
    "slow DNS": "slow DNS",
    "slow link": "slow link",
    "snapshot": "snapshot",
    "stale data": "stale data",
    "transfer": "leadership transfer",
    "wipe": "disk wipe",
}

Reproducer = Callable[[int], object]  # called with a seed; raises InvariantViolated

_replaced: Final[list[Callable[[], None]]] = []  # each callback restores one patched function


@dataclasses.dataclass(frozen=True, slots=True)
class Mutant:
    """A known bug that can be injected into the server's code.

    `number` is its bug number, such as "B24". `description` describes the bug and its consequences. `source` cites the
    requirement that it violates and the implementations that had it. `needs` lists the faults that are required to
    trigger it. `failed_check` is the checker that reports it in its reproducer. `inject` injects it. `reproducer` is
    the reproducer function, or None if the reproducer is the scenario file reproducers/<id>.yaml. `tier` is the
    tier of simulation that reproduces it and searches for it.
    """

    id: str
    number: str
    title: str
    description: str
    source: str
    needs: tuple[str, ...]
    failed_check: str
    inject: Callable[[], None]
    reproducer: Reproducer | None = None
    tier: Tier = PROTOCOL


def mutant(
    number: str, title: str, *, failed_check: str, needs: tuple[str, ...] = (), source: str = ""
) -> Callable[[Callable[[], None]], Mutant]:
    """Return a decorator that turns a bug-injecting function into a `Mutant`.

    The function's name becomes the mutant's ID, and its docstring becomes the description. The docstring's last
    paragraph must start with "Source:", unless you pass `source`, which lets several mutants share a citation.
    """

    def decorate(inject: Callable[[], None]) -> Mutant:
        description, _, cited = " ".join((getdoc(inject) or "").split()).partition(" Source: ")
        return Mutant(
            id=inject.__name__.replace("_", "-"),
            number=number,
            title=title,
            description=description,
            source=source or cited,
            needs=needs,
            failed_check=failed_check,
            inject=inject,
        )

    return decorate


def with_reproducer(reproducer: Reproducer) -> Callable[[Mutant], Mutant]:
    """Return a decorator that gives a mutant a reproducer function instead of a scenario file.

    Place it above `@mutant`.
    """
    return lambda original: dataclasses.replace(original, reproducer=reproducer)


def in_agent_tier(reproducer: str) -> Callable[[Mutant], Mutant]:
    """Like `with_reproducer`, for a mutant that needs agents. `reproducer` is "module:name" in agent_reproducers/."""

    def reproduce(seed: int) -> None:
        load(f"bughunt.mutants.agent_reproducers.{reproducer}")(seed)

    return lambda original: dataclasses.replace(original, reproducer=reproduce, tier=AGENT)


def load(name: str) -> Any:
    """Import "module" or "module:attribute" from this copy of the package.

    The catalog doesn't import the agent in advance, because that's slow and doesn't work in a browser.
    """
    package, _, _ = __name__.partition(".")
    return resolve_name(f"{package}.{name}")


def replace(owner: Any, name: str, replacement: Any) -> None:
    """Replace the function or method `owner.name` with `replacement`, in every module that refers to it.

    Call this only in a copy of the package. Raises AttributeError if the function no longer exists.
    """
    module = owner.__name__ if isinstance(owner, ModuleType) else owner.__module__
    package, _, submodule = module.partition(".")
    assert submodule.partition(".")[0] in PATCHABLE_PACKAGES, f"mutants can't patch {submodule}"
    old = getattr_static(owner, name)
    assert name in vars(owner), f"{name} is inherited"
    locations = list(references(package, old)) if isinstance(owner, ModuleType) else []
    loaded = set(sys.modules)

    def put(function: Any) -> None:
        setattr(owner, name, function)
        for namespace, key in locations:
            namespace[key] = function

    def undo() -> None:
        if isinstance(owner, ModuleType):  # Modules that were imported since then also got the replacement.
            locations.extend(references(package, replacement, skipped=loaded))
        put(old)

    put(replacement)
    _replaced.append(undo)


def edit(owner: Any, name: str, *changes: tuple[str, str]) -> None:
    """Patch the source code of `owner.name`.

    Each change is an (old, new) pair of strings. The old string must occur exactly once.
    """
    function = getattr_static(owner, name)
    source = dedent(getsource(function))
    namespace: dict[str, Any] = {}
    for old, new in changes:
        assert source.count(old) == 1, f"expected {old!r} once in {name}, found it {source.count(old)} times"
        source = source.replace(old, new)
    code = compile(source, f"<{name} with a mutant>", "exec")
    exec(code, function.__globals__, namespace)
    replace(owner, name, namespace[name])


def restore() -> None:
    """Undo all replacements."""
    while _replaced:
        _replaced.pop()()


def references(package: str, old: Any, skipped: Container[str] = ()) -> Iterator[tuple[dict[Any, Any], Any]]:
    """Yield a (dict, key) pair for every reference to `old` in a package's modules and module-level dicts."""
    names = [name for name in sys.modules if name.partition(".")[0] == package and name not in skipped]
    for namespace in [vars(sys.modules[name]) for name in names]:
        tables = [value for value in list(namespace.values()) if isinstance(value, dict)]
        for mapping in [namespace, *tables]:
            yield from [(mapping, key) for key, value in mapping.items() if value is old]
