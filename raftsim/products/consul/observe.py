"""Observes a Consul server."""

from __future__ import annotations

from http import HTTPStatus
from typing import Final

from raftsim.products.consul.endpoints import SERVER_CATALOG
from raftsim.products.hashicorp.observe import AgentObserver
from raftsim.products.observer import Repairs, Visit


class ConsulObserver(AgentObserver):
    repairs = Repairs(permissions="Consul needs a token with operator:read: set CONSUL_HTTP_TOKEN")
    stats_key = "consul"

    def confirm_read(self, visit: Visit) -> bool | None:
        response = visit.ask(SERVER_CATALOG, consistent="true")
        return True if response and response.status == HTTPStatus.OK else None


OBSERVER: Final = ConsulObserver()
