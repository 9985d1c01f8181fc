"""Observes a Nomad server."""

from dataclasses import replace
from typing import Final

from raftsim.products.hashicorp.observe import AgentObserver
from raftsim.products.hashicorp.raft_metrics import timings_in, with_main_loop_state
from raftsim.products.nomad.endpoints import METRICS
from raftsim.products.nomad.gossip_metrics import gossip_activity_in
from raftsim.products.observation import Observation
from raftsim.products.observer import Repairs, ServerSession, document_of


class NomadObserver(AgentObserver):
    repairs = Repairs(
        permissions="Nomad needs a token with operator:read and agent:read: set NOMAD_TOKEN",
        log_access=f"Pass the leader's address, allow {METRICS}, and use a token with operator:read and agent:read",
        timing_access=f"allow {METRICS}",
    )
    stats_key = "nomad"
    gossip_fails_late = True

    def observe(self, session: ServerSession) -> Observation:
        observation = super().observe(session)
        is_discovered_follower = observation.leader and not (session.given or observation.is_leader)
        return _with_metrics(observation, session) if is_discovered_follower else observation

    def with_leader_check(self, observation: Observation, session: ServerSession) -> Observation:
        return _with_metrics(observation, session)


def _with_metrics(observation: Observation, session: ServerSession) -> Observation:
    metrics = document_of(session.request(METRICS))
    observation = with_main_loop_state(observation, metrics)
    return replace(observation, gossip=gossip_activity_in(metrics), timings=timings_in(metrics))


OBSERVER: Final = NomadObserver()
