"""Explains why a server rejected a change to a variable: either it's locked, or the check index is stale."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from raftsim.api_client.client import ApiError, Client, record
from raftsim.base.errors import Failure
from raftsim.cli.printing.variable_output import local_time

NOT_FOUND = 404
_CONFLICT = 409


@contextmanager
def explained_conflict(client: Client, path: str, check_index: int | None) -> Iterator[None]:
    """Convert a 409 response to a Failure that explains the conflict.

    Either the variable is locked, or its modify index doesn't match `check_index`.
    """
    try:
        yield
    except ApiError as error:
        if error.status != _CONFLICT:
            raise
        current = _body(error)
        index = current.get("ModifyIndex", 0)
        if not index and (not check_index or _exists(client, path)):
            raise Failure(
                f"{path} is locked, and only the lock holder can change it.\n"
                "Wait for the lock to be released. To wait for the lock and run a command while holding it, use:\n"
                f"    raftsim var lock {path} <command>"
            ) from error
        updated = f"\n    The server-side item was last updated on {local_time(current)}." if index else ""
        raise Failure(
            "\nCheck-and-Set conflict\n\n"
            f"    Your provided check-index ({check_index or 0}) does not match the server-side index ({index})."
            f"{updated}\n"
            f"    To proceed anyway, use -check-index={index}.\n"
        ) from error


def _exists(client: Client, path: str) -> bool:
    """Return whether the variable exists. A conflict with index 0 means that it's either missing or locked."""
    try:
        client.read(f"/v1/var/{path}")
    except ApiError as error:
        return error.status != NOT_FOUND
    return True


def _body(error: ApiError) -> dict[str, Any]:
    try:
        return record(json.loads(error.body))
    except ValueError:
        raise error from None
