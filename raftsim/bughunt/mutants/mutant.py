"""The class Mutant, and the function that replaces code of a server by a planted bug."""

from __future__ import annotations
import __future__

import dataclasses
import sys
from collections.abc import Callable, Iterator
from functools import partial
from inspect import getattr_static, getdoc, getsource
from textwrap import dedent
from types import ModuleType
from typing import Any, Final

ROOMS: Final = ("raft", "server", "machine")  # mutants may replace functions of these packages

Trap = Callable[[int], object]  # called with a seed; raises InvariantViolated

_replaced: Final[list[Callable[[], None]]] = []  # each restores one function


@dataclasses.dataclass(frozen=True, slots=True)
class Mutant:
    """A planted bug.

    `number`: its number among the known bugs ("B24"). `story`: the mistake and its consequences. `source`: the rule
    that it breaks, and implementations that had it. `needs`: the faults without which it has no effect. `judge`: the
    checker that reports it in its trap. `trap`: a function, or None for the scenario file traps/<id>.yaml.
    """

    id: str
    number: str
    title: str
    story: str
    source: str
    needs: tuple[str, ...]
    judge: str
    plant: Callable[[], None]
    trap: Trap | None = None


def flag(id: str) -> str:
    """The flag that plants this mutant in a command. Empty for an empty id."""
    return f" -mutant={id}" if id else ""


def mutant(
    number: str, title: str, *, judge: str, needs: tuple[str, ...] = (), source: str = ""
) -> Callable[[Callable[[], None]], Mutant]:
    """Decorator that makes a mutant of a function that plants a bug. Its name is the id, its docstring the story.

    The last paragraph of the docstring begins with "Source:", unless there is a `source`, which several mutants share.
    """

    def made(plant: Callable[[], None]) -> Mutant:
        story, _, cited = " ".join((getdoc(plant) or "").split()).partition(" Source: ")
        return Mutant(
            id=plant.__name__.replace("_", "-"),
            number=number,
            title=title,
            story=story,
            source=source or cited,
            needs=needs,
            judge=judge,
            plant=plant,
        )

    return made


def with_trap(trap: Trap) -> Callable[[Mutant], Mutant]:
    """Decorator above `mutant`, for a mutant whose trap is a function and no scenario file."""
    return lambda made: dataclasses.replace(made, trap=trap)


def replace(owner: Any, name: str, by: Any) -> None:
    """Replace `owner.name`, a function of a module or a method of a class, by `by` wherever a module refers to it.

    To be called in a copy of the package only. Raises AttributeError if the function does not exist any more.
    """
    module = owner.__name__ if isinstance(owner, ModuleType) else owner.__module__
    package, _, room = module.partition(".")
    assert room.partition(".")[0] in ROOMS, f"{room} is not to be changed"
    old = getattr_static(owner, name)
    assert name in vars(owner), f"{name} is inherited"
    places = list(references(package, old)) if isinstance(owner, ModuleType) else []

    def put(function: Any) -> None:
        setattr(owner, name, function)
        for place, key in places:
            place[key] = function

    put(by)
    _replaced.append(partial(put, old))


def edit(owner: Any, name: str, *changes: tuple[str, str]) -> None:
    """Change the source of `owner.name`: pairs of an old and a new piece. Each old one must be there exactly once."""
    function = getattr_static(owner, name)
    source = dedent(getsource(function))
    made: dict[str, Any] = {}
    for old, new in changes:
        assert source.count(old) == 1, f"{name} has {source.count(old)} times {old!r}"
        source = source.replace(old, new)
    code = compile(source, f"<{name} with a planted bug>", "exec", __future__.annotations.compiler_flag)
    exec(code, function.__globals__, made)
    replace(owner, name, made[name])


def restore() -> None:
    """Undo all replacements."""
    while _replaced:
        _replaced.pop()()


def references(package: str, old: Any) -> Iterator[tuple[dict[Any, Any], Any]]:
    """All references to `old` in the modules of a package, and in their module-level dicts, as (dict, key)."""
    names = [name for name in sys.modules if name.partition(".")[0] == package]
    for space in [vars(sys.modules[name]) for name in names]:
        tables = [value for value in list(space.values()) if isinstance(value, dict)]
        for place in [space, *tables]:
            yield from [(place, key) for key, value in place.items() if value is old]
