"""A server that answers with given bytes, for responses that `stub.py` does not send."""

import socket
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import BinaryIO

from tests.cli.terminal import TIMEOUT_S


@contextmanager
def scripted(*connections: Sequence[bytes], path: str = "") -> Iterator[tuple[str, list[bytes]]]:
    """Serve the connections in order. Yield the address and the list of received requests.

    A connection has a response for each of its requests, and ends after the last one, or when the client closes it.
    If `path` is set, listen on that Unix socket.
    """
    requests: list[bytes] = []
    listening = socket.create_server(path, family=socket.AF_UNIX) if path else socket.create_server(("127.0.0.1", 0))
    listening.settimeout(TIMEOUT_S)

    def serve() -> None:
        for responses in connections:
            connected, _ = listening.accept()
            with connected, connected.makefile("rb") as reader:
                for response in responses:
                    if not (request := _request(reader)):
                        break
                    requests.append(request)
                    connected.sendall(response)

    thread = threading.Thread(target=serve)
    thread.start()
    with listening:
        yield f"unix://{path}" if path else f"http://127.0.0.1:{listening.getsockname()[1]}", requests
        thread.join(TIMEOUT_S)


def _request(reader: BinaryIO) -> bytes:
    """One request, b"" if the client has closed: the head, and the body up to its length or its last chunk."""
    head = b""
    while not head.endswith(b"\r\n\r\n"):
        if not (line := reader.readline()):
            return b""
        head += line
    if b"Transfer-Encoding: chunked" in head:
        body = b""
        while not body.endswith(b"0\r\n\r\n"):
            body += reader.readline()
        return head + body
    _, found, length = head.partition(b"Content-Length: ")
    return head + (reader.read(int(length.split(b"\r\n")[0])) if found else b"")
