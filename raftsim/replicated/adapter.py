"""Adapts an instance of a replicated class to the `Machine` protocol."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final, NamedTuple

from raftsim.machine.base import InvalidRequest, Slices, run_to_completion
from raftsim.machine.class_defaults import INITIAL_STATE, ClassDefaults
from raftsim.machine.plain_class import Loss
from raftsim.machine.user_errors import USER_ERRORS, describe_error
from raftsim.replicated import methods
from raftsim.replicated.capture import Capture, digest, initial_state_command
from raftsim.replicated.decoded_calls import DecodedCalls
from raftsim.replicated.exactness import fits_exactly
from raftsim.replicated.examples import sample_requests
from raftsim.replicated.fingerprint import check_fingerprint, fingerprint, read_fingerprint
from raftsim.replicated.methods import QUERY, Method
from raftsim.replicated.packing import pack, unpack
from raftsim.replicated.rejections import lost_in_transit
from raftsim.replicated.schema import methods_of
from raftsim.replicated.snapshot_reader import SnapshotReader
from raftsim.replicated.values import codec_of, to_plain, to_tagged

_SHOWN_BYTES: Final = 200


class _InitialState(NamedTuple):
    command: bytes
    state: Any
    has_new_fields: bool


class ClassAdapter:
    """Implements `Machine` and `machine.plain_class.Adapter`. Raises TypeError if the class can't be replicated."""

    def __init__(self, state: Any) -> None:
        if hasattr(state, "__orig_class__"):
            alias = f"{type(state).__name__}[...]"
            raise TypeError(f"a call can't name the type arguments of {alias}. Use a subclass: `class Name({alias})`")
        self.state = state
        self._class = state.__class__
        self._methods = {name.encode(): method for name, method in methods_of(self._class).items()}
        self._capture: Capture | None = None  # the snapshot of the current state, if one has been requested
        self._restored_digests: deque[bytes] = deque(maxlen=2)  # of a snapshot and of a backup
        self._decoded = DecodedCalls()
        self._report_loss: Callable[[Loss], None] | None = None
        self.class_defaults = ClassDefaults(lambda max_bytes: initial_state_command(self.state, max_bytes))
        self._initial_state: _InitialState | None = None  # decoded ahead, but not yet applied

    @property
    def sample_requests(self) -> list[bytes | tuple[Any, ...]]:
        """The class's own `sample_requests`, which may be `Call` objects, or calls derived from its type hints."""
        if hasattr(self.state, "sample_requests"):
            return [getattr(sample, "request", sample) for sample in self.state.sample_requests]
        return sample_requests(self.state)

    def check_command(self, data: bytes) -> None:
        if not self._decoded.has(data, is_committed=False):
            method, arguments = self._parse(data)
            self._decoded.add(data, method.decode_arguments(arguments), is_committed=False)

    def decode_ahead(self, request: bytes | tuple[Any, ...], *, is_committed: bool) -> Slices[None]:
        """See `machine.base.DecodeAhead`."""
        call = _call_in(request)
        if is_committed and call is not None and call.startswith(INITIAL_STATE):
            self._initial_state = yield from self._decode_initial_state(call)
        elif call is not None and not self._decoded.has(call, is_committed=is_committed):
            method, encoded = self._parse(request)
            arguments = yield from method.decoder.decode_in_slices(encoded, is_committed=is_committed)
            self._decoded.add(call, arguments, is_committed=is_committed)

    def apply(self, index: int, data: bytes) -> Any:
        if self._capture is not None:
            self._capture.finish()
            self._capture = None
        if data.startswith(INITIAL_STATE):
            self._apply_initial_state(data)
            return None
        method, arguments = self._parse(data)
        defaults = self.class_defaults
        if defaults.are_unused:
            defaults.are_unused = defaults.are_stored = False
        defaults.last_command_index = index
        return self._run(method, data, arguments)

    def _apply_initial_state(self, command: bytes) -> None:
        decoded, self._initial_state = self._initial_state, None
        if decoded is None or decoded.command != command:
            decoded = run_to_completion(self._decode_initial_state(command))
        self.state = decoded.state
        defaults = self.class_defaults
        defaults.are_unused = False
        defaults.are_stored = command != INITIAL_STATE
        defaults.has_new_fields = decoded.has_new_fields

    def _decode_initial_state(self, command: bytes) -> Slices[_InitialState]:
        # Keep the factory's own instance if possible, because it may have attributes that aren't fields.
        if command == INITIAL_STATE or command == (yield from initial_state_command(self.state, len(command))):
            return _InitialState(command, self.state, has_new_fields=False)
        try:
            reader = SnapshotReader([command.removeprefix(INITIAL_STATE)])
            reader.needs_known_field = False  # The commands that follow show whether the class is the right one.
            state = yield from self._read(reader, keeps=True)
        except ValueError as error:
            raise InvalidRequest(f"{self._class.__name__} can't read the cluster's initial state: {error}") from error
        return _InitialState(command, state, self._lacks_fields(reader))

    def _lacks_fields(self, reader: SnapshotReader) -> bool:
        """An upgraded state doesn't count, because a snapshot with its `state_version` would prevent a rollback."""
        return not reader.has_all_fields and reader.version == self._class.state_version

    def prepare_to_apply(self) -> bool:
        """See `machine.base.apply_preparation`."""
        if self._capture is None:
            return True
        self._capture.advance()
        return self._capture.is_complete

    def query(self, query: tuple[Any, ...]) -> Any:
        method, arguments = self._parse(query)
        return self._run(method, _call_in(query), arguments)

    def _run(self, method: Method, call: bytes | None, encoded: bytes) -> Any:
        arguments = self._decoded.take(call)
        if arguments is None:
            arguments = method.decoder.decode(encoded, is_committed=method.is_command)
        return method.run(self.state, arguments, self._check_rejection)

    def snapshot(self) -> Iterator[bytes]:
        if self._capture is None or self._capture.is_complete:
            self._capture = Capture(self.state, self._restored_digests.append)
            self._capture.advance()
        return self._capture.read()

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        yield from self._load(SnapshotReader(state))

    def replace(self, _index: int, state: Iterable[bytes]) -> Slices[None]:
        """Restore an archive that has passed `check_class_snapshot` on some server.

        Another version of the class may accept this log entry, now or after an upgrade. Skipping the entry would make
        the replicas diverge, so a failure stops the server unless every version would reject the archive.
        """
        reader = SnapshotReader(state)
        try:
            yield from self._load(reader)
        except ValueError as error:
            raise RuntimeError(f"this version of {self._class.__name__} can't read the backup: {error}") from error

    def check_class_snapshot(self, state: Iterable[bytes]) -> Slices[None]:
        """See `machine.base.snapshot_check`."""
        if hasattr(self._class, "__post_init__") and self.class_defaults.allows_tags:
            parts = []  # They're smaller than the whole copy that such a class needs.
            for part in state:
                parts.append(part)
                yield
            if digest(state := parts) in self._restored_digests:
                return
        yield from self._read(SnapshotReader(state, allows_tags=self.class_defaults.allows_tags), keeps=False)

    def _load(self, reader: SnapshotReader) -> Slices[None]:
        self.state = yield from self._read(reader, keeps=True)
        self._capture = None
        defaults = self.class_defaults
        defaults.are_unused, defaults.are_stored, defaults.has_new_fields = False, True, self._lacks_fields(reader)

    def _read(self, reader: SnapshotReader, *, keeps: bool) -> Slices[Any]:
        cls = self._class
        if reader.version > cls.state_version:
            raise ValueError(
                f"the snapshot has state_version {reader.version}, but {cls.__name__} only has {cls.state_version}"
            )
        try:
            if reader.version == cls.state_version or not _has_upgrade(cls):
                return (yield from reader.read(cls, keeps=keeps))
            fields = yield from reader.read(dict[str, Any])
            codec, upgraded = codec_of(cls), cls.upgrade_state(reader.version, fields)
            return codec.from_plain_exactly(unpack(pack(to_tagged(upgraded, codec.shape))))
        except ValueError, MemoryError:
            raise
        except USER_ERRORS as error:
            raise ValueError(describe_error(error)) from error

    def _parse(self, request: bytes | tuple[Any, ...]) -> tuple[Method, bytes]:
        """Return a request's method and encoded arguments. Raises InvalidRequest."""
        data, is_command = _call_in(request), isinstance(request, bytes)
        if data is None:
            raise InvalidRequest(f"this cluster runs {self._class.__name__}, and only accepts calls to its methods")
        name, _, arguments = data.partition(b" ")
        method = self._methods.get(name)
        if method is None or method.is_command != is_command:
            kind = "command" if is_command else "query"
            raise InvalidRequest(f"{self._class.__name__} has no {kind} named {name[:40].decode(errors='replace')!r}")
        return method, arguments

    # For checkers

    def show_call(self, request: bytes | tuple[Any, ...]) -> str:
        try:
            method, arguments = self._parse(request)
        except InvalidRequest:
            return ""
        text = f"{method.name} {arguments[:_SHOWN_BYTES].decode(errors='replace')}".rstrip()
        return f"'{text}{'…' if len(arguments) > _SHOWN_BYTES else ''}' ({method.location})"

    def is_rejection(self, result: object) -> bool:
        return methods.is_rejection(result)

    def watch_rejections(self, report: Callable[[Loss], None]) -> None:
        self._report_loss = report

    def _check_rejection(self, error: Exception) -> None:
        if self._report_loss is not None and (loss := lost_in_transit(error)):
            self._report_loss(loss)

    def is_same_result(self, request: bytes | tuple[Any, ...], first: object, second: object) -> bool:
        def as_received(response: object) -> object:
            rejection = method.decode_rejection(response)
            return pack(to_plain(method.decode_result(response))) if rejection is None else type(rejection)

        try:
            method, _ = self._parse(request)
            return as_received(first) == as_received(second)
        except InvalidRequest, ValueError:
            return False

    def show_result(self, result: object) -> str:
        return methods.show_response(result)

    def fits_hints(self) -> bool:
        try:
            return run_to_completion(fits_exactly(self.state, codec_of(self._class).shape))
        except USER_ERRORS:
            return False

    def fingerprint(self) -> bytes:
        return fingerprint(self.state)

    def read_fingerprint(self, data: bytes) -> dict[str, Any]:
        return read_fingerprint(self._class, data)

    def check_fingerprint(self, data: bytes) -> None:
        check_fingerprint(self._class, data)

    def read_snapshot(self, snapshot: bytes) -> dict[str, Any]:
        fields: dict[str, Any] = run_to_completion(SnapshotReader([snapshot]).read(Any))
        return fields


def _call_in(request: bytes | tuple[Any, ...]) -> bytes | None:
    """Return a request's method name and arguments, or None if it's a query of another kind."""
    match request:
        case bytes():
            return request
        case (kind, str(call)) if kind == QUERY:
            return call.encode(errors="surrogatepass")
    return None


def _has_upgrade(cls: type) -> bool:
    """Return whether `upgrade_state` overrides the base class's, which changes nothing."""
    return sum("upgrade_state" in vars(base) for base in cls.__mro__) > 1
