"""The server that does not know its cluster yet."""

from collections.abc import Callable
from dataclasses import replace

from raftsim.agent.config import load
from raftsim.agent.startup import Action, BootstrapSettings, Startup
from raftsim.agent.waiting_server import WaitingServer
from raftsim.machine.standard import standard_machine
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.regions import Regions, RegionServer
from raftsim.server.requests import OK, Outcome, ReadStatus, Request


async def test_pending_requests_are_handed_over_after_joining() -> None:
    config = replace(load([], {}, dev=True), rpc_bind=("127.0.0.1", 0))
    regions = Regions(RegionServer("global", "a", "http://a"))
    info = PeerInfo("a", "a.global", "a", 3)
    settings, startup = BootstrapSettings("a"), Startup(Action.SEARCH)
    waiting = WaitingServer(config, info, standard_machine(), regions, None, settings, startup)
    await waiting.start()
    outcomes: list[Outcome] = []
    taken: list[Request] = []

    def take(request: Request, done: Callable[[Outcome], None]) -> None:
        taken.append(request)
        done(Outcome(OK))

    waiting.client_request(ReadStatus(leader=True), outcomes.append)
    waiting.hand_over(take)
    await waiting.stop()
    assert taken == [ReadStatus(leader=True)]
    assert outcomes == [Outcome(OK)]
