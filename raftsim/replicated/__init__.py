"""Write a state machine as a dataclass with typed methods.

`declaration.py`, `bounds.py`, and `calls.py` are the public interface. The modules that import msgspec are only
loaded when a class is first used.

- `adapter.py` implements the `Machine` protocol, for a class that `schema.py` has checked.
- `methods.py` encodes calls and results, and `rejections.py` encodes declared exceptions.
- `hints.py` resolves every type hint, with `annotations.py`. `inherited.py` tells it the class of a generic method, and
  `twins.py` passes the result on to msgspec.
- `shapes.py` describes each resolved hint, with the ranges in `scalars.py`. The server's checks and the tests'
  arguments both come from that description.
- `values.py` converts between typed values and plain data, which `packing.py` encodes. `tags.py` keeps the types
  under `Any`.
- `arguments.py` decodes and checks arguments, `json_cursor.py` splits large ones, and `decoded_calls.py` keeps them
  until they're used.
- `snapshot_format.py` splits a state into records, and `capture.py` copies them before the state changes.
  `snapshot_reader.py` restores and checks them. `field_defaults.py` lets an older class skip unused fields.
  `exactness.py` refuses a snapshot that would change the state.
- `fingerprint.py` encodes a state quickly, for the simulator's comparisons.
- `examples.py` derives arguments from the values in `choices.py`, and `extremes.py` explains the extreme ones.

A server only knows the `Machine` protocol. `machine/plain_class.py` lets other code apply the adapter without importing
it, or msgspec. The adapter can't copy a mutable state quickly, so it does that in slices while `prepare_to_apply` holds
back the next command. In simulation, `sim/reference_machine.py` compares each server with a copy that never restarts.
"""

from raftsim.replicated.bounds import Between
from raftsim.replicated.calls import Call
from raftsim.replicated.declaration import Replicated, command, query

__all__ = ["Between", "Call", "Replicated", "command", "query"]
