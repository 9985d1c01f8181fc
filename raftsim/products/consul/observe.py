"""Observes a Consul server."""

from __future__ import annotations

from dataclasses import replace
from http import HTTPStatus
from typing import Final

from raftsim.products.consul.endpoints import AUTOPILOT_STATE, SERVER_CATALOG
from raftsim.products.hashicorp.observe import AgentObserver, with_autopilot_details
from raftsim.products.observation import LeaderReport
from raftsim.products.observer import Repairs, ServerSession, document_of


class ConsulObserver(AgentObserver):
    repairs = Repairs(permissions="Consul needs a token with operator:read: set CONSUL_HTTP_TOKEN")
    stats_key = "consul"

    def confirm_read(self, session: ServerSession) -> bool | None:
        response = session.request(SERVER_CATALOG, consistent="true")
        return True if response and response.status == HTTPStatus.OK else None

    def with_zones(self, report: LeaderReport, session: ServerSession) -> LeaderReport:
        state = document_of(session.request(AUTOPILOT_STATE), (HTTPStatus.OK, HTTPStatus.TOO_MANY_REQUESTS))
        return replace(report, members=with_autopilot_details(report.members, state.get("Servers") or {}))


OBSERVER: Final = ConsulObserver()
