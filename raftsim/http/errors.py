"""Exceptions that handlers raise to respond with an error status and a plain-text message."""


class HttpError(Exception):
    """An error response with a status code and plain-text body. If `closes` is true, the connection is then closed."""

    def __init__(self, status: int, text: str, *, closes: bool = False) -> None:
        super().__init__(f"{status} {text}")
        self.status = status
        self.text = text
        self.closes = closes


class ErrorAfterAuthorization(HttpError):
    """An error that's reported only if there's a leader and the request is authorized.

    This matches how Nomad reports errors that its leader detects. All other errors take precedence.
    """


def bad_request() -> HttpError:
    """Return the error for a request that isn't valid HTTP, or that different parsers might interpret differently."""
    return HttpError(400, "400 Bad Request")


def multierror(*errors: str) -> str:
    """Format a list of errors like Go's multierror package."""
    count = "1 error" if len(errors) == 1 else f"{len(errors)} errors"
    return f"{count} occurred:\n" + "".join(f"\t* {error}\n" for error in errors) + "\n"
