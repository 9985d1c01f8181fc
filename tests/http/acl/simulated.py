"""Three simulated servers with ACLs on, whose operator API is called without sockets."""

import json
from collections.abc import Callable
from typing import Any, NamedTuple

from raftsim.agent.config import load
from raftsim.agent.config_document import api_settings
from raftsim.http.errors import HttpError
from raftsim.http.node_requests import render_outcome
from raftsim.http.request_response import (
    Computation,
    HandlerResult,
    HttpResponse,
    NodeRequest,
    SlicedResponse,
    make_request,
    text_response,
)
from raftsim.http.routes import handle
from raftsim.machine.base import run_to_completion
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.simulated.sim_agent import SimAcl, SimAgent
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.server.requests import OK, ContactServers, Outcome, Request
from raftsim.sim.world import World
from tests.http.fakes import FakeFaults

PATIENCE_S = 60.0  # virtual


class Reply(NamedTuple):
    """`text` is empty for a response that is made in the background or never ends."""

    status: int
    text: str = ""

    @property
    def json(self) -> Any:
        return json.loads(self.text)


class _Acl(SimAcl):
    min_ttl_ns = 10**7


class _Agent(SimAgent):
    """With the parts of a real agent that the simulator lacks: dev mode, faults, and joining other servers."""

    faults = FakeFaults()  # type: ignore[assignment]
    api_settings = api_settings(load((), {}, dev=True))

    def __init__(self, world: World, name: str, ahead_s: float) -> None:
        super().__init__(world, name, _Acl(0))
        self._ahead_ns = round(ahead_s * 1e9)

    def wall_ns(self) -> int:
        return super().wall_ns() + self._ahead_ns

    def client_request(self, request: Request, done: Callable[[Outcome], None]) -> None:
        if isinstance(request, ContactServers):
            done(Outcome(OK, {"joined": 0, "errors": []}))
        else:
            super().client_request(request, done)


class SimulatedAclCluster:
    """`leader` and `follower` are names. `ahead_s`: by how much the wall clocks of some servers are wrong."""

    def __init__(self, *, seed=1, observers=(), **settings) -> None:
        self.ahead_s: dict[str, float] = {}
        cluster = {"nodes": 3, "acl": True, **settings}
        self.target = SimTarget(scenario_from_head({"name": "acl", "cluster": cluster}, ""), seed, observers)
        assert self.target.wait(lambda: self.target.leader() is not None, PATIENCE_S)
        self.leader = self.target.leader() or ""
        self.follower = next(name for name in self.target.names if name != self.leader)
        self.management = ""
        self.management = self.ask("PUT", "/v1/acl/bootstrap").json["SecretID"]

    def begin(
        self, method: str, path: str, body: object = "", *, token: str | None = None, via: str = ""
    ) -> list[Reply]:
        """Send a request with `token`, by default the management token, via a server. The list gets the reply later."""
        name = via or self.leader
        agent = _Agent(self.target._world, name, self.ahead_s.get(name, 0))
        secret = self.management if token is None else token
        replies: list[Reply] = []

        def take(make: Callable[[], HandlerResult]) -> None:
            try:
                answer = make()
                if isinstance(answer, SlicedResponse):
                    answer = HttpResponse(200, body=b"".join(run_to_completion(answer.body)))
            except HttpError as error:
                answer = text_response(error.status, error.text)
            if isinstance(answer, NodeRequest) and isinstance(answer.request, Computation):
                answered(answer, Outcome(OK, run_to_completion(answer.request.work)))
            elif isinstance(answer, NodeRequest):
                agent.client_request(answer.request, lambda outcome: answered(answer, outcome))
            elif isinstance(answer, HttpResponse):
                replies.append(Reply(answer.status, answer.body.decode()))
            else:
                replies.append(Reply(200))

        def answered(asked: NodeRequest, outcome: Outcome) -> None:
            take(lambda: render_outcome(asked, outcome))

        sent = (body if isinstance(body, str) else json.dumps(body)).encode()
        headers = {"x-nomad-token": secret} if secret else {}
        take(lambda: handle(make_request(method, path, headers=headers, body=sent), agent))
        return replies

    def ask(self, method: str, path: str, body: object = "", *, token: str | None = None, via: str = "") -> Reply:
        """The same, and wait for the reply."""
        replies = self.begin(method, path, body, token=token, via=via)
        assert self.target.wait(lambda: bool(replies), PATIENCE_S)
        (reply,) = replies
        return reply

    def policy(self, name: str, rules: str) -> None:
        assert self.ask("PUT", f"/v1/acl/policy/{name}", {"Name": name, "Rules": rules}).status == 200

    def token(self, *policies: str, **fields: Any) -> dict[str, Any]:
        """Create a client token with these policies."""
        made: dict[str, Any] = self.ask("PUT", "/v1/acl/token", {"Type": "client", "Policies": policies, **fields}).json
        return made

    def delete(self, token: dict[str, Any]) -> None:
        assert self.ask("DELETE", f"/v1/acl/token/{token['AccessorID']}").status == 200

    def pass_time(self, seconds: float) -> None:
        self.target.wait(lambda: False, seconds)
