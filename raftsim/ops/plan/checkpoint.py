"""Saves and restores the objects of a simulated cluster, so that several runs can start from the same state.

Each object is restored in place, so closures and bound methods stay valid. That's much faster than copying the objects
or forking the process.

"""

from __future__ import annotations

import gc
import types
from collections import defaultdict, deque
from collections.abc import Callable
from functools import cache, partial
from random import Random
from threading import Lock
from typing import Any, Final, cast

from msgpack import Packer

from raftsim.machine.variable_records import Variable
from raftsim.raft.log import Entry

Undo = list[tuple[Callable[..., object], tuple[object, ...]]]  # calls, each with its arguments

# Entries and variables never change, and may be many. Between two events a Packer is empty, and a lock is free.
_UNCHANGED: Final = (Entry, Variable, Packer, type(Lock()))
_CONSTANT: Final = (int, str, float, bytes, types.NoneType, type, range, types.ModuleType, *_UNCHANGED)
_HOLDERS: Final = (object, tuple, frozenset, partial, types.MethodType, types.BuiltinMethodType, types.FunctionType)


def checkpoint(root: object) -> Undo | None:
    """The calls that restore `root` and all objects that it refers to, except modules and classes.

    None: one of them has a state that cannot be set, as a generator or an object of a compiled class has.
    """
    undo: Undo = []
    seen, todo = dict[int, object](), [root]
    while todo:
        if id(one := todo.pop()) in seen or isinstance(one, _CONSTANT):
            continue
        seen[id(one)] = one
        base, slots = _layout(cast("type", type(one)))
        if base in (list, deque, bytearray, dict, defaultdict, set):
            undo.append((base.clear, (one,)))
            if one:
                undo.append((getattr(base, "extend", None) or base.update, (one, base.copy(one))))
        elif isinstance(one, Random):
            undo.append((one.setstate, (one.getstate(),)))
        elif base not in _HOLDERS and base is not types.CellType:
            return None
        try:
            undo += [(slot.__set__, (one, slot.__get__(one))) for slot in slots]
        except (AttributeError, ValueError):  # the slot or the cell is empty
            return None
        if isinstance(one, types.FunctionType):  # its globals belong to its module
            todo += one.__closure__, one.__defaults__, one.__kwdefaults__
        elif isinstance(one, types.MethodType):  # its function belongs to its class
            todo.append(one.__self__)
        else:
            todo += getattr(one, "__dict__", None), *gc.get_referents(one)
    return undo


@cache
def _layout(kind: type) -> tuple[Any, list[Any]]:
    """The first base of a class that is not written in Python, and the slots that the classes before it add."""
    slots = [vars(kind)["cell_contents"]] if kind is types.CellType else []
    for base in kind.__mro__:
        if any(isinstance(one, types.WrapperDescriptorType | types.BuiltinMethodType) for one in vars(base).values()):
            break
        slots += [one for one in vars(base).values() if isinstance(one, types.MemberDescriptorType)]
    return base, slots
