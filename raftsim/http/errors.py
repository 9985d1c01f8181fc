"""The exceptions that handlers raise to respond with an error status and a plain-text message."""

from __future__ import annotations


class HttpError(Exception):
    """Raised by a handler: the response has this status and this plain text. `closes`: the connection ends with it."""

    def __init__(self, status: int, text: str, *, closes: bool = False) -> None:
        super().__init__(f"{status} {text}")
        self.status = status
        self.text = text
        self.closes = closes


class ErrorAfterAuthorization(HttpError):
    """Reported if there is a leader and the request is authorized, as Nomad does with errors that its leader finds.

    All other errors come before.
    """


def bad_request() -> HttpError:
    """For a request that is not HTTP, or that two parsers may understand differently."""
    return HttpError(400, "400 Bad Request")


def multierror(*errors: str) -> str:
    """A list of errors in the format of Go's multierror."""
    count = "1 error" if len(errors) == 1 else f"{len(errors)} errors"
    return f"{count} occurred:\n" + "".join(f"\t* {error}\n" for error in errors) + "\n"
