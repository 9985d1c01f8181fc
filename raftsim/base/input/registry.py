"""The functions that read user input.

A reader promises to return a value or raise one of its declared errors, whatever the input is.
`tests/base/input/test_readers.py` checks that promise for every reader.
"""

from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple


class Reader(NamedTuple):
    """A registered function. See `reader` for the fields."""

    function: Callable[..., Any]
    errors: tuple[type[Exception], ...]
    example: str
    filename: str
    arguments: Mapping[str, Any]


READERS: Final[list[Reader]] = []


def reader[F: Callable[..., Any]](
    *errors: type[Exception], example: str, filename: str = "", **arguments: Any
) -> Callable[[F], F]:
    """Register a function whose first argument is user input. The function itself doesn't change.

    `errors` are the exceptions that its callers report as user errors, and `example` is valid input for tests to
    mutate. Set `filename` if the function takes a path instead of the text. `arguments` has values for its other
    parameters. Repeat the decorator for each format that the function reads.
    """

    def register(function: F) -> F:
        READERS.append(Reader(function, errors, example, filename, arguments))
        return function

    return register
