"""The server side of the client protocol, which passes a client's requests to the node and sends back the responses.

Requests go to the node as they arrive, so a single turn can handle many of them. Responses are batched and sent at the
end of each event loop iteration. If a client has too many pending requests, the server stops reading from it, and TCP
applies backpressure.
"""

import asyncio
from collections.abc import Callable
from functools import partial

from raftsim.machine.boundary import has_list
from raftsim.network.rpc_port import RpcPort
from raftsim.network.wire import client_protocol
from raftsim.network.wire.client_protocol import Answer, ClientHello, ClientRejection, Welcome, encode_answer
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.requests import REFUSED, TOO_LARGE, UNKNOWN, Command, Outcome


class ClientLink:
    """The server's connection to one client. The inbound connection calls its methods as events occur."""

    def __init__(self, transport: asyncio.Transport, port: RpcPort) -> None:
        self._transport = transport
        self._loop = asyncio.get_running_loop()  # A simulated server produces its outcomes outside this loop.
        self._service = port.service
        self._limits = port.limits
        self._time_slices = port.time_slices
        self._waiting: dict[int, Callable[[Outcome], None]] = {}  # outcome callbacks, keyed by request number
        # Tasks that are encoding list responses, keyed by request number.
        self._encoding: dict[int, asyncio.Task[None]] = {}
        self._answers: list[bytes] = []  # frames to send at the end of this event loop iteration
        self._congested = False
        self._closed = False

    @property
    def idle(self) -> bool:
        return not self._waiting and not self._answers

    def greet(self, payload: bytes, cluster_id: str, server_id: str, history_id: str) -> None:
        """Respond to the client's hello.

        If the client expects a different cluster, send it the reason and raise ProtocolViolation.
        """
        try:
            hello = client_protocol.decode_hello(payload)
            if not isinstance(hello, ClientHello):
                raise ProtocolViolation("expected a client hello, got a server's handshake response")
            if hello.cluster_id not in {"", cluster_id}:
                raise ProtocolViolation(
                    f"the client expects cluster {hello.cluster_id!r}, but the server belongs to cluster {cluster_id!r}"
                )
        except ProtocolViolation as violation:
            self._transport.write(client_protocol.encode_hello(ClientRejection(str(violation))))
            raise
        self._transport.write(
            client_protocol.encode_hello(Welcome(cluster_id, server_id, self._service.leader_address(), history_id))
        )

    def take(self, payload: bytes) -> None:
        """Pass a request to the node. Raises ProtocolViolation."""
        number, request = client_protocol.decode_request(payload, self._limits.limit_queries)
        if number in self._waiting:
            raise ProtocolViolation(f"request {number} is already in progress")
        on_outcome = self._waiting[number] = partial(self._answer, number, isinstance(request, Command))
        if len(self._waiting) == self._limits.max_client_requests:
            self._transport.pause_reading()
        self._service.client_request(request, on_outcome)

    def set_congested(self, *, congested: bool) -> None:
        """Stop reading requests while the client isn't reading its responses."""
        self._congested = congested
        self._update_reading()

    def closed(self) -> None:
        """Clean up after the connection closes. The node may still execute this client's pending requests."""
        self._closed = True
        self._answers.clear()
        for task in self._encoding.values():
            task.cancel()
        if self._waiting:
            self._service.clients_gone(set(self._waiting.values()))

    def _answer(self, number: int, is_write: bool, outcome: Outcome) -> None:
        if self._closed or number not in self._waiting or number in self._encoding:
            return
        response = Answer(number, outcome, self._service.leader_address() if outcome.forwarded else "")
        if has_list(outcome.value):
            self._encoding[number] = self._loop.create_task(self._encode(response))
        else:
            self._send(response, encode_answer(response), is_write=is_write)

    async def _encode(self, response: Answer) -> None:
        frame = await self._time_slices.run(client_protocol.encode_list(response))
        del self._encoding[response.number]
        self._send(response, frame, is_write=False)

    def _send(self, response: Answer, frame: bytes, *, is_write: bool) -> None:
        """Queue the frame to be sent at the end of this iteration.

        Set `is_write` if the request may have changed state.
        """
        del self._waiting[response.number]
        if len(frame) > self._limits.max_frame_bytes:
            too_large = Outcome(UNKNOWN if is_write else REFUSED, reason=TOO_LARGE, detail=len(frame))
            frame = encode_answer(Answer(response.number, too_large, response.leader_address))
        if not self._answers:
            self._loop.call_soon(self._flush)
        self._answers.append(frame)

    def _flush(self) -> None:
        if self._closed or not self._answers:
            return
        self._transport.write(b"".join(self._answers))
        self._answers.clear()
        self._update_reading()

    def _update_reading(self) -> None:
        if self._closed or self._transport.is_closing():
            return
        if self._congested or len(self._waiting) >= self._limits.max_client_requests:
            self._transport.pause_reading()
        else:
            self._transport.resume_reading()
