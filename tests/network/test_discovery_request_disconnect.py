"""A joining server that disconnects before it gets its response."""

import asyncio
from collections.abc import Callable

import pytest
import uvloop

from raftsim.network.discovery_request import request_discovery
from raftsim.network.wire.discovery_messages import Answer, DiscoveryRequest, encode_discovery
from raftsim.server.discovery_view import DiscoveryView
from tests.network.helpers import info_of
from tests.network.peers import Peers


@pytest.mark.parametrize("new_loop", [asyncio.new_event_loop, uvloop.new_event_loop], ids=["asyncio", "uvloop"])
def test_late_response_is_dropped(
    ports: list[int], monkeypatch: pytest.MonkeyPatch, new_loop: Callable[[], asyncio.AbstractEventLoop]
) -> None:
    request = DiscoveryRequest(DiscoveryView(info_of("n9", 1)), joins=True)

    async def respond_after_disconnect(peers: Peers) -> None:
        member = await peers.start("n1")
        pending: asyncio.Queue[Callable[[Answer], None]] = asyncio.Queue()
        with monkeypatch.context() as patch:
            patch.setattr(
                type(member.node), "on_discovery_request", lambda _node, _request, respond: pending.put_nowait(respond)
            )
            reader, writer = await asyncio.open_connection("127.0.0.1", ports[0])
            writer.write(encode_discovery(request))
            respond = await pending.get()
        writer.write_eof()
        assert await reader.read() == b"", "the member closes its end"
        writer.close()

        respond(Answer(request.view))
        assert await request_discovery(peers.addresses["n1"], request, None)

    peers = Peers(ports)
    with asyncio.Runner(loop_factory=new_loop) as runner:
        try:
            runner.run(asyncio.wait_for(respond_after_disconnect(peers), timeout=60))
        finally:
            runner.run(peers.stop("n1"))
