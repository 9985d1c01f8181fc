"""Pickles a running simulation, including its closures.

`copy.deepcopy` can't copy one, because the copy's callbacks would still act on the original.
"""

import pickle
from io import BytesIO
from random import Random
from threading import Lock
from typing import Any, Final

from raftsim.base.lazy_imports import finish_imports

try:
    from cloudpickle import Pickler
except ImportError:  # after `pip install --no-deps`. Then no state can be saved, and each copy replays its steps.
    from pickle import Pickler

_LOCK_TYPE: Final = type(Lock())


def dump_state(state: object) -> bytes | None:
    """Return `state` for `pickle.loads`, or None while it has an unfinished generator, as it does during a snapshot."""
    finish_imports()  # A lambda is pickled with the globals that it uses.
    if Pickler is pickle.Pickler:
        return None
    file = BytesIO()
    try:
        _Pickler(file).dump(state)
    except TypeError, pickle.PicklingError:
        return None
    return file.getvalue()


class _Pickler(Pickler):  # type: ignore[misc]
    def reducer_override(self, obj: Any) -> Any:
        kind = type(obj)
        if kind is _LOCK_TYPE:  # A simulation has one thread, so no lock is held between events.
            return Lock, ()
        if kind is Random:  # By default, each copy would first seed itself from the system, which is slow.
            return Random, (0,), obj.getstate()
        return super().reducer_override(obj)
