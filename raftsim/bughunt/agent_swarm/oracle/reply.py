"""An HTTP request and what came back."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from raftsim.bughunt.agent_swarm.oracle.truth import Call
from raftsim.server.requests import UNKNOWN


@dataclass(slots=True)
class Reply:
    """`outcome` is "ok", "refused", or "unknown". `status` is 0 if no complete response arrived."""

    call: Call
    method: str
    path: str
    query: Mapping[str, str]
    token: str
    outcome: str = UNKNOWN
    status: int = 0
    headers: Mapping[str, str] = field(default_factory=dict)
    body: bytes = b""

    @property
    def text(self) -> str:
        return self.body.decode(errors="replace")

    @property
    def index(self) -> int:
        return int(self.headers["X-Nomad-Index"])

    def json(self) -> Any:
        return json.loads(self.body)

    def __str__(self) -> str:
        return f"{self.status} {self.text[:400]!r}"
