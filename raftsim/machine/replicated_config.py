"""Replicated configurations (autopilot_config.py, scheduler_config.py): a wrapper machine adds one to the state.

Commands for it have their own prefix; all others go to the inner machine unchanged. `cas` is checked when a command is
applied, so every server has the same configuration. Snapshots contain it. A configuration that was never changed has
its defaults on every server, as if the first log entry had set them: it needs no entry, and no bytes in a snapshot.
Commands, queries and snapshots of a machine do all the work, so the protocol needs no entry of a new kind.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import asdict, astuple, replace
from itertools import chain
from typing import Any, Final, Generic, TypeVar

import msgpack

from raftsim.machine.acl_records import is_row
from raftsim.machine.base import InvalidRequest, Machine, Slices, take_bytes
from raftsim.machine.variable_records import MAX_INT64, MAX_UINT64, is_whole

# A frozen dataclass with create_index and modify_index: the log indexes at which it was made and last changed.
C = TypeVar("C", bound=Any)

_LENGTH_BYTES: Final = 2


class ReplicatedConfig(Generic[C]):
    """A `Machine`; `config` is the configuration in force.

    `apply` of a command of this kind returns {"applied": bool, "index": the new `modify_index`}. Queries are those of
    the inner machine, and (the kind's name,) -> the fields of the configuration.
    """

    def __init__(self, kind: ConfigKind[C], machine: Machine) -> None:
        self.config = kind.default
        self._kind = kind
        self._prefix = kind.prefix
        self._machine = machine

    def check_command(self, data: bytes) -> int | None:
        if not data.startswith(self._prefix):
            return self._machine.check_command(data)
        self._kind.decode(data)
        return None

    def apply(self, index: int, data: bytes) -> Any:
        if not data.startswith(self._prefix):
            return self._machine.apply(index, data)
        cas, config = self._kind.decode(data)
        applied = cas is None or cas == self.config.modify_index
        if applied:
            self.config = replace(config, create_index=self.config.create_index, modify_index=index)
        return {"applied": applied, "index": self.config.modify_index}

    def query(self, query: tuple[Any, ...]) -> Any:
        return asdict(self.config) if query == (self._kind.name,) else self._machine.query(query)

    def snapshot(self) -> Iterator[bytes]:
        return chain(self._kind.head(self.config), self._machine.snapshot())

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        config, rest = self._kind.without_head(state)
        yield from self._machine.restore(rest)
        self.config = config  # in the same slice as the inner machine replaced its state

    def replace(self, index: int, state: Iterable[bytes]) -> Slices[None]:
        """Both indexes of the configuration become `index`."""
        config, rest = self._kind.without_head(state)
        yield from self._machine.replace(index, rest)
        self.config = replace(config, create_index=index, modify_index=index)


class ConfigKind(Generic[C]):
    """One kind of configuration. Queries use its `name`.

    `signed`: its numbers that may be negative. `words`: the values of its texts.
    """

    def __init__(self, name: str, default: C, signed: tuple[str, ...], words: tuple[str, ...] = ()) -> None:
        self.name = name
        self.default = default
        self._signed = signed
        self._words = words

    def read(self, row: Any) -> C:
        """The configuration with these fields, which have the types of the default. Raises ValueError."""
        usual = asdict(self.default)
        if not is_row(row, tuple(map(type, usual.values()))) or not all(map(self._is_valid, usual, row)):
            raise ValueError(f"not a configuration of the {self.name}")
        return replace(self.default, **dict(zip(usual, row, strict=True)))

    def _is_valid(self, name: str, value: Any) -> bool:
        if type(value) is int:
            return is_whole(value, -MAX_INT64, MAX_INT64) if name in self._signed else is_whole(value, 0, MAX_UINT64)
        return type(value) is bool or value in self._words

    @property
    def prefix(self) -> bytes:
        """The first bytes of its commands. No MessagePack and no command of a session begins like this."""
        return b"\xc1" + self.name.encode()

    def command(self, config: C, cas: int | None) -> bytes:
        """The command that replaces all but the indexes. With `cas`: only if that is the present `modify_index`."""
        packed: bytes = msgpack.packb((cas, astuple(config)))
        return self.prefix + packed

    def decode(self, data: bytes) -> tuple[int | None, C]:
        """The arguments of `command`, from its result. Raises InvalidRequest."""
        try:
            match msgpack.unpackb(data[len(self.prefix) :], use_list=False):
                case (cas, tuple(fields)) if cas is None or is_whole(cas, 0, MAX_UINT64):
                    return cas, self.read(fields)
        except (ValueError, msgpack.UnpackException):
            pass
        raise InvalidRequest(f"not a command: no configuration of the {self.name}")

    def head(self, config: C) -> list[bytes]:
        """The first bytes of a snapshot; nothing for a configuration that was never changed."""
        if config == self.default:
            return []
        packed = msgpack.packb(astuple(config))
        return [self.prefix + len(packed).to_bytes(_LENGTH_BYTES, "big") + packed]

    def without_head(self, state: Iterable[bytes]) -> tuple[C, Iterator[bytes]]:
        """The configuration, and the state of the inner machine. Raises ValueError for an incomplete configuration."""
        rest = iter(state)
        begin = len(self.prefix) + _LENGTH_BYTES
        pieces = take_bytes(rest, begin)
        start = b"".join(pieces)
        if not start.startswith(self.prefix):
            return self.default, chain(pieces, rest)
        end = begin + int.from_bytes(start[len(self.prefix) : begin], "big")
        start += b"".join(take_bytes(rest, end - len(start)))
        try:
            config = self.read(msgpack.unpackb(start[begin:end], use_list=False))
        except (ValueError, msgpack.UnpackException):
            raise ValueError(f"not a configuration of the {self.name}") from None
        return config, chain([start[end:]], rest)
