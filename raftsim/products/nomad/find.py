"""Recognize a Nomad server.

Nomad doesn't need a finder. The general options already read its environment variables, and it's the default when no
probe matches. The functions here confirm that default. Both take a function that sends an anonymous request.
"""

from collections.abc import Callable
from http import HTTPStatus
from typing import Final

from raftsim.api_client.client import Response
from raftsim.products.consul.endpoints import DATACENTERS
from raftsim.products.nomad.endpoints import REGIONS

FINDER: Final = None


def identifies_itself(request: Callable[[str], Response]) -> bool:
    return isinstance(request(REGIONS).document(), list)


def may_get_token(request: Callable[[str], Response]) -> bool:
    """Rule out a Consul server whose probe failed. The observer checks the leader's address, which both report."""
    return identifies_itself(request) or request(DATACENTERS).status == HTTPStatus.NOT_FOUND
