"""Observes a Consul server."""

from dataclasses import replace
from http import HTTPStatus
from typing import Final

from raftsim.products.consul.endpoints import AUTOPILOT_STATE, METRICS, SERVER_CATALOG
from raftsim.products.hashicorp.observe import AgentObserver, with_autopilot_details
from raftsim.products.hashicorp.raft_metrics import timings_in
from raftsim.products.observation import LeaderReport, Observation
from raftsim.products.observer import REQUEST_TIMEOUT_S, Repairs, ServerSession, document_of


class ConsulObserver(AgentObserver):
    repairs = Repairs(
        permissions="Consul needs a token with operator:read and agent:read: set CONSUL_HTTP_TOKEN",
        log_access=f"Allow {SERVER_CATALOG}, and use a token with operator:read and agent:read",
        timing_access=f"use a token with agent:read for {METRICS}",
    )
    stats_key = "consul"

    def observe(self, session: ServerSession) -> Observation:
        observation = super().observe(session)
        if not (observation.id and observation.leader):  # the metrics need the same permission as the ID
            return observation
        return replace(observation, timings=timings_in(document_of(session.request(METRICS))))

    def with_leader_check(self, observation: Observation, session: ServerSession) -> Observation:
        had_time = session.remaining_s >= REQUEST_TIMEOUT_S
        response = session.request(SERVER_CATALOG, consistent="true")
        if response is None:  # if the leader has just reported, the path to it works
            is_stalled = had_time and (observation.report or observation.is_leader)
            return replace(observation, main_loop_active=False if is_stalled else None)
        return replace(observation, read_confirmed=True if response.status == HTTPStatus.OK else None)

    def with_zones(self, report: LeaderReport, session: ServerSession) -> LeaderReport:
        state = document_of(session.request(AUTOPILOT_STATE), (HTTPStatus.OK, HTTPStatus.TOO_MANY_REQUESTS))
        return replace(report, members=with_autopilot_details(report.members, state.get("Servers") or {}))


OBSERVER: Final = ConsulObserver()
