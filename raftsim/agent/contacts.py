"""Contact other servers by address and report any errors. Used by both waiting servers and cluster members."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, Final

from raftsim.network.addresses import RPC_PORT, join_address, split_address
from raftsim.network.dialer import Dialer
from raftsim.network.discovery_request import addresses_of
from raftsim.network.resolver import Resolver
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.discovery import describe_unresolved
from raftsim.server.result_types import (
    ContactResult,
)

CHECK_INTERVAL_S: Final = 1.0  # interval between checks for whether this server is isolated

_logger: Final = logging.getLogger("raftsim.agent")


class Contacts:
    """Contact other servers on behalf of an operator (`PUT /v1/agent/join`). Subclasses implement `contact`."""

    def __init__(self, dialer: Dialer) -> None:
        self._dialer = dialer
        self._tasks: set[asyncio.Task[None]] = set()
        self._pending: dict[Callable[[ContactResult], None], tuple[str, ...]] = {}  # addresses by callback

    async def contact(self, address: str) -> str:
        """Contact the server at `address` and return its reason for rejecting this server, or "" on success.

        Raises OSError, ValueError, or ProtocolViolation.
        """
        raise NotImplementedError

    def contact_in_background(self, addresses: tuple[str, ...], done: Callable[[ContactResult], None]) -> None:
        """Contact the given servers in the background, then call `done` with the result for `ContactServers`."""

        async def contact_and_report() -> None:
            errors = await self.contact_each(self.contact, addresses)
            del self._pending[done]
            done({"joined": errors.count(""), "errors": [error for error in errors if error]})

        self._pending[done] = addresses
        self.run(contact_and_report())

    async def replace_by(self, successor: Contacts) -> None:
        """Cancel all tasks and pass the pending requests to `successor`, which retries and completes them."""
        pending, self._pending = self._pending, {}
        await self.cancel()
        for done, addresses in pending.items():
            successor.contact_in_background(addresses, done)

    async def contact_each(self, contact: Callable[[str], Awaitable[str]], addresses: tuple[str, ...]) -> list[str]:
        """Call `contact` for every resolved address, and return an error message for each ("" on success)."""
        outcomes = await asyncio.gather(
            *(contact_all(contact, target, {}, self._dialer.resolver) for target in addresses)
        )
        return [error for errors in outcomes for error in errors.values()]

    def run(self, coroutine: Coroutine[Any, Any, None]) -> None:
        """Run a background task until it finishes or `cancel` is called."""
        task = asyncio.get_running_loop().create_task(coroutine)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def cancel(self) -> None:
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)


async def contact_all(
    contact: Callable[[str], Awaitable[str]], target: str, resolve_errors: dict[str, str], resolver: Resolver
) -> dict[str, str]:
    """Resolve `target` and contact each of its addresses. Return a map from address to error message ("" on success).

    While `target` doesn't resolve, the reason is recorded in `resolve_errors`.
    """
    try:
        addresses = await addresses_of(join_address(*split_address(target, RPC_PORT)), resolver)
    except ValueError as error:
        return {target: f"failed to join {target}: {error}"}
    except OSError as error:
        resolve_errors[target] = _reason(error)
        return {target: describe_unresolved({target: resolve_errors[target]})[0]}
    resolve_errors.pop(target, None)
    errors = await asyncio.gather(*(try_contact(contact, target, address) for address in addresses))
    return dict(zip(addresses, errors, strict=True))


async def try_contact(contact: Callable[[str], Awaitable[str]], target: str, address: str) -> str:
    """Contact one address of `target`, and return an error message ("" on success)."""
    try:
        refusal = await contact(address)
    except ConnectionRefusedError:
        return f"failed to join {target}: dial tcp {address}: connect: connection refused"
    except (OSError, ValueError, ProtocolViolation) as error:
        return f"failed to join {target}: {_reason(error)}"
    return f"{target}: {refusal}" if refusal else ""


def _reason(error: Exception) -> str:
    if isinstance(error, TimeoutError):
        return "timed out"
    if isinstance(error, OSError) and error.strerror:
        return error.strerror
    return str(error) or type(error).__name__


async def log_progress(waits_for: Callable[[], str | None]) -> None:
    """Log what's blocking the bootstrap each time the reason changes, until `waits_for` returns None."""
    logged = ""
    while True:
        await asyncio.sleep(CHECK_INTERVAL_S)
        text = waits_for()
        if text is None:
            return
        if text != logged:
            _logger.info("waiting to bootstrap the cluster: %s", text)
            logged = text
