"""A wrapper that adds a replicated configuration to a state machine (autopilot_config.py, scheduler_config.py).

Configuration commands have their own prefix, and all other commands are passed to the inner state machine unchanged.
`cas` is checked when a command is applied, so every server ends up with the same configuration.

The configuration is included in snapshots. Until it's first changed, it has its default values on every server, as if
the first log entry had set them. It therefore doesn't need a log entry or any space in a snapshot. Everything is done
through ordinary commands, queries, and snapshots, so the protocol doesn't need a new kind of entry.
"""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager, nullcontext
from dataclasses import asdict, astuple, replace
from itertools import chain
from typing import Any, Final

import msgpack

from raftsim.machine import decoder
from raftsim.machine.acl_records import is_row
from raftsim.machine.base import InvalidRequest, Machine, Slices, take_bytes
from raftsim.machine.variable_records import MAX_INT64, MAX_UINT64, is_whole

# A frozen dataclass with create_index and modify_index, the log indexes at which it was created and last modified.

INDEX: Final = "index"
_LENGTH_BYTES: Final = 2


class ReplicatedConfig[C: Any]:
    """A `Machine` that adds one configuration to an inner state machine. `config` is the current configuration.

    For a configuration command, `apply` returns {"applied": bool, "index": the resulting `modify_index`}. The query
    `(kind.name,)` returns the configuration's fields, and `(kind.name, INDEX)` returns {"index": `modify_index`} for
    blocking queries. All other queries go to the inner state machine.
    """

    def __init__(self, kind: ConfigKind[C], machine: Machine) -> None:
        self.config = kind.default
        self._kind = kind
        self._prefix = kind.prefix
        self._machine = machine

    def check_command(self, data: bytes) -> str | None:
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
        if query == (self._kind.name, INDEX):
            return {"index": self.config.modify_index}
        return asdict(self.config) if query == (self._kind.name,) else self._machine.query(query)

    def snapshot(self) -> Iterator[bytes]:
        return chain(self._kind.head(self.config), self._machine.snapshot())

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        config, rest = self._kind.split_snapshot(state)
        yield from self._machine.restore(rest)
        self.config = config  # Swap the configuration in the same slice as the inner state machine's state.

    def replace(self, index: int, state: Iterable[bytes]) -> Slices[None]:
        """Restore an operator's snapshot, setting both of the configuration's indexes to `index`."""
        config, rest = self._kind.split_snapshot(state)
        yield from self._machine.replace(index, rest)
        self.config = replace(config, create_index=index, modify_index=index)

    @contextmanager
    def keeping_defaults(self) -> Iterator[None]:
        """Undo a `replace` for each configuration that was never changed, so that the agent's settings still apply."""
        was_default = self.config == self._kind.default
        inner = self._machine
        with inner.keeping_defaults() if isinstance(inner, ReplicatedConfig) else nullcontext():
            yield
        if was_default:
            self.config = self._kind.default


class ConfigKind[C: Any]:
    """Describes one kind of configuration. Queries refer to it by `name`.

    `signed` lists the numeric fields that may be negative. `choices` lists the values allowed in string fields.
    """

    def __init__(self, name: str, default: C, signed: tuple[str, ...], choices: tuple[str, ...] = ()) -> None:
        self.name = name
        self.default = default
        self._signed = signed
        self._choices = choices

    def read(self, row: Any) -> C:
        """Build a configuration from a row of fields, whose types must match the default's. Raises ValueError."""
        defaults = asdict(self.default)
        if not is_row(row, tuple(map(type, defaults.values()))) or not all(map(self._is_valid, defaults, row)):
            raise ValueError(f"invalid {self.name} configuration")
        return replace(self.default, **dict(zip(defaults, row, strict=True)))

    def _is_valid(self, name: str, value: Any) -> bool:
        if type(value) is int:
            return is_whole(value, -MAX_INT64, MAX_INT64) if name in self._signed else is_whole(value, 0, MAX_UINT64)
        return type(value) is bool or value in self._choices

    @property
    def prefix(self) -> bytes:
        """The prefix of this kind's commands. Neither MessagePack data nor a session command can start with it."""
        return b"\xc1" + self.name.encode()

    def command(self, config: C, cas: int | None) -> bytes:
        """Build a command that replaces every field except the indexes.

        If `cas` is given, the command only applies if `cas` equals the current `modify_index`.
        """
        packed: bytes = msgpack.packb((cas, astuple(config)))
        return self.prefix + packed

    def decode(self, data: bytes) -> tuple[int | None, C]:
        """Decode the result of `command` back into its arguments. Raises InvalidRequest."""
        try:
            match decoder.decode(data[len(self.prefix) :]):
                case (cas, tuple(fields)) if cas is None or is_whole(cas, 0, MAX_UINT64):
                    return cas, self.read(fields)
        except ValueError:
            pass
        raise InvalidRequest(f"invalid command: malformed {self.name} configuration")

    def head(self, config: C) -> list[bytes]:
        """Return the bytes to prepend to a snapshot, or nothing if the configuration has never been changed."""
        if config == self.default:
            return []
        packed = msgpack.packb(astuple(config))
        return [self.prefix + len(packed).to_bytes(_LENGTH_BYTES, "big") + packed]

    def split_snapshot(self, state: Iterable[bytes]) -> tuple[C, Iterator[bytes]]:
        """Split a snapshot into the configuration and the inner state machine's state.

        Raises ValueError if the configuration is incomplete.
        """
        rest = iter(state)
        header_size = len(self.prefix) + _LENGTH_BYTES
        pieces = take_bytes(rest, header_size)
        buffer = b"".join(pieces)
        if not buffer.startswith(self.prefix):
            return self.default, chain(pieces, rest)
        end = header_size + int.from_bytes(buffer[len(self.prefix) : header_size], "big")
        buffer += b"".join(take_bytes(rest, end - len(buffer)))
        try:
            config = self.read(decoder.decode(buffer[header_size:end]))
        except ValueError:
            raise ValueError(f"invalid {self.name} configuration") from None
        return config, chain([buffer[end:]], rest)
