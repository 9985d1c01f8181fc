"""Encode, decode, and validate the commands that change variables and their locks.

A command is one of these MessagePack tuples:

    ("put", namespace, path, items, cas, time_ns)
    ("delete", namespace, path, cas)
    ("put locked", namespace, path, items, cas, time_ns, lock ID)
        A put by the lock holder.
    ("acquire", namespace, path, items, time_ns, lock ID, ttl_ns, delay_ns)
        If `items` is None, the current items are kept.
    ("release", namespace, path, time_ns, lock ID)
    ("expire", namespace, path, time_ns, lock ID, index)
        Releases the lock unless it was reacquired after `index`.

`cas` is None for an unconditional command, 0 if the variable must not exist, or the variable's expected modify index.
The proposer includes the time in the command, because state machines don't have a clock.
"""

from collections.abc import Mapping
from functools import lru_cache
from typing import Any, Final

from raftsim.machine import decoder, variable_records, variable_validation
from raftsim.machine.base import InvalidRequest, Lease
from raftsim.machine.packing import pack
from raftsim.machine.variable_records import MAX_INT64, MAX_UINT64, is_lock_id, is_whole
from raftsim.machine.variable_validation import check_put

PUT_LOCKED: Final = "put locked"
ACQUIRE: Final = "acquire"
RELEASE: Final = "release"
EXPIRE: Final = "expire"
PARTS: Final = {PUT_LOCKED: 7, ACQUIRE: 8, RELEASE: 5, EXPIRE: 6}  # tuple length of each kind of lock command

MIN_TTL_NS: Final = 10 * 10**9
MAX_TTL_NS: Final = 24 * 3600 * 10**9

_PARTS: Final = {"put": 6, "delete": 4, **PARTS}  # tuple length of every kind of command
_TINY_BYTES: Final = 1024  # Decoding this much takes at most 3 MiB, and the result is under 100 KiB.


def put_command(namespace: str, path: str, items: Mapping[str, str], cas: int | None, time_ns: int) -> bytes:
    """Build a command that sets a variable's items. `time_ns` is the proposer's clock, in Unix nanoseconds."""
    return pack(("put", namespace, path, dict(sorted(items.items())), cas, time_ns))


def delete_command(namespace: str, path: str, cas: int | None) -> bytes:
    """Build a command that deletes a variable. It isn't an error if the variable doesn't exist."""
    return pack(("delete", namespace, path, cas))


def put_locked_command(
    namespace: str, path: str, items: Mapping[str, str], cas: int | None, time_ns: int, lock_id: str
) -> bytes:
    """Build a command that sets a locked variable's items. `time_ns` is the proposer's clock, in Unix nanoseconds."""
    return pack((PUT_LOCKED, namespace, path, dict(sorted(items.items())), cas, time_ns, lock_id))


def acquire_command(
    namespace: str,
    path: str,
    items: Mapping[str, str] | None,
    time_ns: int,
    lock_id: str,
    ttl_ns: int,
    delay_ns: int,
) -> bytes:
    """Build a command that locks a variable, creating it if necessary. The proposer generates the lock ID."""
    sorted_items = None if items is None else dict(sorted(items.items()))
    return pack((ACQUIRE, namespace, path, sorted_items, time_ns, lock_id, ttl_ns, delay_ns))


def release_command(namespace: str, path: str, time_ns: int, lock_id: str) -> bytes:
    """Build the command that a holder sends to release its lock."""
    return pack((RELEASE, namespace, path, time_ns, lock_id))


def expire_command(namespace: str, path: str, time_ns: int, lease: Lease) -> bytes:
    """Build the command that the leader proposes to release a lock that wasn't renewed in time."""
    return pack((EXPIRE, namespace, path, time_ns, lease.id, lease.index))


@lru_cache(maxsize=64)
def check_command(data: bytes) -> None:
    """Validate a command (see `Machine.check_command`).

    This is cached like `decode_command`, because the leader validates a forwarded command a second time.
    """
    command = decode_untrusted(data)
    if command[0] == "put":
        _, namespace, path, items, cas, time_ns = command
        if not (type(namespace) is type(path) is str and type(items) is dict and _is_cas(cas) and _is_time(time_ns)):
            raise _not_a_command()
        for key in items:
            if not type(key) is type(items[key]) is str:
                raise _wrong_items()
        check_put(namespace, path, items)
    elif command[0] in PARTS:
        check_lock_command(command)
    else:
        _, namespace, path, cas = command
        if not (type(namespace) is type(path) is str and _is_cas(cas)):
            raise _not_a_command()
        variable_validation.check_delete(namespace, path)


def decode_untrusted(data: bytes) -> tuple[Any, ...]:
    """Like `decode_command`, but limit the memory that an invalid command can take, or keep in the cache."""
    return decode_command(data) if len(data) <= _TINY_BYTES else decode_uncached(data, limited=True)


@lru_cache(maxsize=64)
def decode_command(data: bytes) -> tuple[Any, ...]:
    """Decode a command, checking only its kind and its length. Raises InvalidRequest.

    Recent results are cached, because a leader decodes every write twice and simulated servers all decode the same
    bytes. Callers must therefore not modify a command's items.
    """
    return decode_uncached(data)


def decode_uncached(data: bytes, limited: bool = False) -> tuple[Any, ...]:
    """Like `decode_command`, but bypass the cache. With `limited`, enforce the decoder's memory limit."""
    try:
        command = decoder.decode(data) if limited else decoder.decode_committed(data)
        if type(command) is tuple and command and type(command[0]) is str and _PARTS.get(command[0]) == len(command):
            items = command[3]
            if type(items) is dict and len(items) > 1:
                sorted_items = dict(sorted(items.items()))  # sorted as in snapshots, so results are deterministic
                return (*command[:3], sorted_items, *command[4:])
            return command
    except TypeError:  # keys of different types can't be sorted
        raise _wrong_items() from None
    except ValueError:
        raise InvalidRequest("invalid command: malformed MessagePack") from None
    raise _not_a_command()


def check_lock_command(command: tuple[Any, ...]) -> None:
    """Raise InvalidRequest unless `command`, a decoded lock command, can be applied in any state."""
    kind, namespace, path, *rest = command
    if not type(namespace) is type(path) is str:
        raise _not_a_lock_command()
    match kind, rest:
        case "put locked", [items, cas, time_ns, id]:
            is_valid = _is_cas(cas) and _is_time(time_ns) and is_lock_id(id)
            _check_items(namespace, path, items)
        case "acquire", [items, time_ns, id, ttl_ns, delay_ns]:
            is_valid = _is_time(time_ns) and variable_records.is_lock(id, ttl_ns, delay_ns)
            _check_items(namespace, path, {} if items is None else items)
            if is_valid and not MIN_TTL_NS <= ttl_ns <= MAX_TTL_NS:
                raise InvalidRequest("1 error occurred:\n\t* TTL must be between 10 seconds and 24 hours\n\n")
        case _, [time_ns, id, *since]:
            is_valid = _is_time(time_ns) and is_lock_id(id) and all(is_whole(index, 1, MAX_UINT64) for index in since)
            variable_validation.check_delete(namespace, path)
    if not is_valid:
        raise _not_a_lock_command()


def _check_items(namespace: str, path: str, items: Any) -> None:
    if type(items) is not dict or not all(type(key) is type(items[key]) is str for key in items):
        raise _wrong_items()
    check_put(namespace, path, items)


def _not_a_lock_command() -> InvalidRequest:
    return InvalidRequest("invalid command: expected a variable or lock operation")


def _not_a_command() -> InvalidRequest:
    return InvalidRequest("invalid command: expected put or delete")


def _wrong_items() -> InvalidRequest:
    return InvalidRequest("invalid command: items must map strings to strings")


def _is_cas(cas: object) -> bool:
    return cas is None or (type(cas) is int and 0 <= cas <= MAX_UINT64)


def _is_time(time_ns: object) -> bool:
    return type(time_ns) is int and 0 <= time_ns <= MAX_INT64
