"""Query a raftsim cluster. Its status shows which servers are up, so there's no need to probe the Raft ports."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from raftsim.api_client.client import Client
from raftsim.products.hashicorp.query import OperatorApi
from raftsim.products.observed_cluster import Observed
from raftsim.products.raftsim.endpoints import STATUS
from raftsim.products.read_output import read_document


class RaftsimApi(OperatorApi):
    permissions = "raftsim needs a token with operator:read: set NOMAD_TOKEN"

    def with_states(
        self,
        client: Client,
        members: Observed,
        details: Mapping[str, Observed],
        *,
        has_leader: bool,  # noqa: ARG002 - the status is requested either way
    ) -> list[Observed]:
        outputs = [members, *details.values()]
        status = self.detail(client, STATUS, read_document, leader="true")  # The leader's status has more detail.
        if status is None:
            status = self.detail(client, STATUS, read_document)
        return outputs if status is None else [*outputs, status]


ask_cluster: Final = RaftsimApi().ask_cluster
