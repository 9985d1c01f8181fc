"""Checks that a custom state machine's result can be sent to a client."""

from dataclasses import dataclass

import msgpack

from raftsim.machine.decoder import decode_trusted
from raftsim.machine.user_errors import USER_ERRORS, describe_error


@dataclass(frozen=True, slots=True)
class Unsendable:
    """Replaces a result that can't be sent. A command with this result has still been applied."""

    problem: str


def not_plain(error: BaseException) -> Unsendable:
    """Return the replacement for a result whose encoding raised `error`."""
    return Unsendable(f"the result isn't plain data with strings as dict keys: {describe_error(error)}")


def sendable(result: object) -> object:
    """Return `result`, or an Unsendable if a client couldn't decode it."""
    if result is None or isinstance(result, bytes | Unsendable):
        return result
    try:
        decode_trusted(msgpack.packb(result, unicode_errors="surrogatepass"))
    except USER_ERRORS as error:
        return not_plain(error)
    return result
