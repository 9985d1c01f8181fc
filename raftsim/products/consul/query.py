"""Query a Consul cluster."""

from __future__ import annotations

from typing import Final

from raftsim.products.consul.endpoints import AUTOPILOT_STATE
from raftsim.products.hashicorp.endpoints import AGENT_MEMBERS, AUTOPILOT_HEALTH
from raftsim.products.hashicorp.query import OperatorApi


class ConsulApi(OperatorApi):
    permissions = "Consul needs a token with operator:read: set CONSUL_HTTP_TOKEN"
    detail_paths = (AUTOPILOT_HEALTH, AUTOPILOT_STATE, AGENT_MEMBERS)


ask_cluster: Final = ConsulApi().ask_cluster
