"""The errors of the HTTP client. Unlike the client, they can be imported in a browser."""


class ApiError(Exception):
    """Raised when a request fails. `status` and `body` come from the response, or are 0 and "" if there was none."""

    def __init__(self, message: str, *, status: int = 0, body: str = "", hint: str = "") -> None:
        super().__init__(message)
        self.status = status
        self.body = body
        self.hint = hint


class Unreachable(ApiError):
    """Raised when no server responds at `address`."""

    def __init__(self, message: str, address: str, *, hint: str = "", timed_out: bool = False) -> None:
        super().__init__(message, hint=hint)
        self.timed_out = timed_out
        self.address = address
