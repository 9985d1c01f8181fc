"""Encodes the calls to one command or query, and their results.

A call is the method's name and a JSON object of its arguments, such as `deposit {"amount":5}`, so that it's readable in
traces and scenario files. A response is a status byte, followed by the packed result or exception.
"""

import inspect
import json
from annotationlib import Format
from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from math import isfinite
from typing import Any, Final

import msgspec

from raftsim.machine.base import InvalidRequest
from raftsim.machine.results import Unsendable
from raftsim.machine.user_errors import USER_ERRORS, code_location, describe_error
from raftsim.replicated.arguments import ArgumentDecoder
from raftsim.replicated.hints import Hints
from raftsim.replicated.markers import marker_of
from raftsim.replicated.packing import pack, unpack
from raftsim.replicated.rejections import pack_rejection, show_rejection, unpack_rejection
from raftsim.replicated.values import Codec, codec_of, scalars_in, to_plain

MAX_RESULT_BYTES: Final = 31 << 20  # A result must fit in a frame, and in a snapshot of its session.
QUERY: Final = "call"  # the first item of a query, which keeps method names apart from the reserved queries
_RETURNED: Final = b"="
_REJECTED: Final = b"!"


class Method:
    """A command or a query. Raises TypeError if `function` is neither, or if its signature isn't supported."""

    def __init__(self, function: Callable[..., Any]) -> None:
        marker = marker_of(function)
        if marker is None or inspect.ismethod(function):
            raise TypeError(f"expected a class's @command or @query method, such as Bank.transfer, got {function!r}")
        code = inspect.unwrap(function).__code__
        self.function = function
        self.name = function.__name__
        self.is_command = marker.is_command
        self.location = code_location(code, code.co_firstlineno)
        self._raises = marker.raises
        _, *parameters = inspect.signature(function, annotation_format=Format.STRING).parameters.values()
        for parameter in parameters:
            if parameter.kind not in (parameter.POSITIONAL_OR_KEYWORD, parameter.KEYWORD_ONLY):
                raise TypeError(f"{self.location}: the parameter {parameter.name} must be a single, named argument")
        self._signature = inspect.Signature(parameters)
        # A generic class's method is a copy (see inherited.py).
        declared = function if marker.cls is None else vars(function)["__wrapped__"]
        hints = Hints(marker.cls, declared)
        self.parameters = {parameter.name: self._codec(hints, parameter.name) for parameter in parameters}
        self._result = self._codec(hints, "return")
        shapes = {name: codec.shape for name, codec in self.parameters.items()}
        self.decoder = ArgumentDecoder(self.name, parameters, shapes)
        if marker.cls is not None:
            untyped = Hints(marker.cls, declared, ignores_arguments=True)
            shapes = {name: self._codec(untyped, name).shape for name in shapes}
            self.decoder.fallback = ArgumentDecoder(self.name, parameters, shapes)

    def _codec(self, hints: Hints, name: str) -> Codec:
        subject = "the result" if name == "return" else name
        if name not in hints:
            raise TypeError(f"{self.location}: {subject} needs a type hint")
        try:
            return codec_of(hints.resolved(name))
        except TypeError as error:
            raise TypeError(f"{self.location}: {subject}: {error}") from None

    # The caller's side

    def encode_call(self, args: Sequence[Any], kwargs: Mapping[str, Any]) -> bytes | tuple[Any, ...]:
        """Encode a call with its defaults, so that a later change to a default doesn't change the log's meaning."""
        try:
            if kwargs or len(args) != len(self.parameters):
                bound = self._signature.bind(*args, **kwargs)
                bound.apply_defaults()
                args = list(bound.arguments.values())
            given = zip(self.parameters.items(), args, strict=True)
            plain = {name: _plain_argument(name, value, codec) for (name, codec), value in given}
            arguments = msgspec.json.encode(plain)
        except (TypeError, ValueError, RecursionError) as error:
            raise TypeError(f"{self.function.__qualname__}(): {error}") from None
        data = b"%s %s" % (self.name.encode(), arguments) if plain else self.name.encode()
        return data if self.is_command else (QUERY, data.decode())

    def decode_rejection(self, response: object) -> Exception | None:
        if isinstance(response, bytes) and response.startswith(_REJECTED):
            return unpack_rejection(response[1:], self._raises)
        return None

    def decode_result(self, response: object) -> Any:
        if not (isinstance(response, bytes) and response.startswith(_RETURNED)):
            raise ValueError("the cluster's state machine isn't a Replicated class")
        try:
            return self._result.from_plain(unpack(response[1:]))
        except USER_ERRORS as error:
            raise ValueError(f"the result doesn't match this program's type hint: {error}") from error

    # The server's side

    def decode_arguments(self, data: bytes) -> dict[str, Any]:
        """Return new objects for the arguments. Raises InvalidRequest."""
        return self.decoder.decode(data, is_committed=False)

    def run(
        self, state: object, arguments: dict[str, Any], on_rejection: Callable[[Exception], object]
    ) -> bytes | Unsendable:
        """Call the method, and return the response."""
        try:
            result = self.function(state, **arguments)
        except self._raises as error:
            on_rejection(error)
            return _REJECTED + pack_rejection(error)
        except InvalidRequest as error:
            if self.is_command:  # The server would take it for an entry that this class doesn't know.
                raise RuntimeError(f"undeclared {describe_error(error)}") from error
            raise
        try:
            response = _RETURNED + pack(self._result.to_plain(result))
        except USER_ERRORS as error:
            return Unsendable(f"the result of {self.location} doesn't match its type hint: {error}")
        if len(response) > MAX_RESULT_BYTES:
            return Unsendable(f"the result of {self.location} exceeds the limit of {MAX_RESULT_BYTES} bytes")
        return response


method_of: Final = lru_cache(maxsize=1024)(Method)


def is_rejection(response: object) -> bool:
    return isinstance(response, bytes) and response.startswith(_REJECTED)


def show_response(response: object) -> str:
    if not isinstance(response, bytes):
        return repr(response)
    return show_rejection(response[1:]) if is_rejection(response) else repr(unpack(response[1:]))


def _plain_argument(name: str, value: object, codec: Codec) -> Any:
    """Return an argument as plain data. Reject the values that JSON would silently turn into null or Base64 text."""
    if type(value) in (str, int):
        return value
    plain = to_plain(value)
    try:  # This only visits the values, but much faster than Python code could.
        json.dumps(plain, allow_nan=False, default=len if codec.has_bytes else None)
    except TypeError, ValueError:
        for item in scalars_in(plain):
            if isinstance(item, float) and not isfinite(item):
                raise ValueError(f"{name} can't contain {item}") from None
            if isinstance(item, bytes) and not codec.has_bytes:
                raise ValueError(f"{name} can't contain bytes, because its type hint doesn't") from None
    return plain
