"""A typed call to a replicated class, which any kind of client or cluster can send."""

from collections.abc import Callable
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Concatenate

if TYPE_CHECKING:
    from raftsim.replicated.methods import Method

type RemoteMethod[**P, R] = Callable[Concatenate[Any, P], R]


@lru_cache(maxsize=1024)  # An import statement would take longer than encoding the call.
def _method_of(function: Callable[..., Any]) -> Method:
    from raftsim.replicated.methods import method_of  # noqa: PLC0415 - imports msgspec

    return method_of(function)


class Call[R]:
    """A command or query with its arguments, such as `Call(Bank.balance, "alice")`.

    Pass a `Call` to a `send` method if you need options that `call` doesn't have. Raises TypeError if the method isn't
    a command or a query, or if the arguments don't fit its parameters. The server checks their types.
    """

    def __init__[**P](self, method: RemoteMethod[P, R], /, *args: P.args, **kwargs: P.kwargs) -> None:
        self._method = _method_of(method)
        self._request = self._method.encode_call(args, kwargs)

    def __repr__(self) -> str:
        return f"<Call {self._request!r}>"

    @property
    def request(self) -> bytes | tuple[Any, ...]:
        """The encoded call, which is bytes for a command and a tuple for a query."""
        return self._request

    def rejection(self, response: object) -> Exception | None:
        """Return the declared exception in a server's response, if it has one."""
        return self._method.decode_rejection(response)

    def result(self, response: object) -> R:
        """Return the result in a response that isn't a rejection. Raises ValueError if it has another type."""
        result: R = self._method.decode_result(response)
        return result
