"""Observes a Nomad server."""

from __future__ import annotations

from typing import Final

from raftsim.products.hashicorp.observe import AgentObserver
from raftsim.products.observer import Repairs


class NomadObserver(AgentObserver):
    repairs = Repairs(permissions="Nomad needs a token with operator:read: set NOMAD_TOKEN")
    stats_key = "nomad"


OBSERVER: Final = NomadObserver()
