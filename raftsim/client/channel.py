"""The interface through which a client reaches a cluster, either over TCP or through a server in the same process."""

from typing import Final, Protocol

from raftsim.client.session import ClientSession
from raftsim.network.wire.client_protocol import ClientRequest
from raftsim.server.requests import Outcome

CLOSED: Final = "closed"  # the reason that a channel gives if it can never send a request again


class Channel(Protocol):
    async def send(self, request: ClientRequest, within_history: str | None) -> tuple[Outcome, str]:
        """Send a request once, and return its outcome and the server's history ID."""

    async def close_session(self, session: ClientSession) -> None:
        """Try once to close `session`, and wait at most `connect_timeout_s` for the response."""

    async def close(self) -> None:
        """Release the channel's resources."""
