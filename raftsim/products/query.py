"""Query a real cluster for its members and their states. Each product's `query.py` sends the read-only requests."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, TypeVar

from raftsim.api_client.client import ApiError, Client
from raftsim.products.observed_cluster import Observed
from raftsim.products.registry import FALLBACK, load
from raftsim.products.servers import Servers

T = TypeVar("T")

MAX_URLS: Final = 100  # the maximum number of addresses to contact from a member list
_FORWARDED_S: Final = 4.0  # A healthy leader responds sooner than this. Without a leader, Nomad takes 5 s to respond.


class Election(ApiError):
    """The servers can't describe their cluster right now, but may be able to in a few seconds."""


def ask_cluster(servers: Servers) -> list[Observed]:
    """Return partial descriptions of the cluster, to be combined with `merge`. Raises ApiError or Unreadable."""
    module = load(servers.product or FALLBACK.key, "query")
    parts: list[Observed] = module.ask_cluster(servers)
    return parts


def first_answer(clients: Sequence[Client], ask: Callable[[Client], T]) -> T:
    """Return the result of `ask` for the first client that succeeds. If all fail, raise ApiError with every error."""
    errors = []
    for client in clients:
        try:
            return ask(client)
        except ApiError as error:
            errors.append(error)
    if len(errors) == 1:
        raise errors[0]
    message = "; ".join(map(str, errors))
    if any(isinstance(error, Election) for error in errors):
        raise Election(message)
    raise ApiError(message)


def with_short_timeout(client: Client) -> Client:
    """Return a client that doesn't wait for a paused leader or for an election to finish."""
    return client.within(_FORWARDED_S)
