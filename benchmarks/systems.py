"""Define the interface between a benchmark and the system under test, which is a cluster that accepts writes."""

import base64
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

ROOT = Path(__file__).parent.parent  # the working directory for `python -m benchmarks...`
SERVERS = 3
VALUE_BYTES = 256
HTTP = "http"
FRAMES = "frames"
GRPC = "grpc"
ETCD_PUT = "/etcdserverpb.KV/Put"  # the method that gRPC clients call
START_TIMEOUT_S = 30.0


class BenchmarkError(Exception):
    """A measurement couldn't be taken. The message is a single sentence."""


@dataclass(frozen=True, slots=True)
class Server:
    name: str
    port: int  # the port on 127.0.0.1 that accepts writes


class Cluster(Protocol):
    """A running system. Methods raise BenchmarkError."""

    @property
    def protocol(self) -> str:
        """The write protocol: HTTP, FRAMES for raftsim's client protocol, or GRPC for etcd."""

    @property
    def servers(self) -> list[Server]: ...

    def leader(self) -> Server:
        """Wait for a leader and return it."""

    def put_request(self, server: Server, number: int) -> bytes:
        """Return an encoded request that writes VALUE_BYTES bytes to the key `number`.

        For GRPC, this is only the protobuf message. The server responds once the write is committed.
        """

    def pid(self, server: Server) -> int:
        """Return the server's process ID."""

    def kill(self, server: Server) -> None:
        """Send SIGKILL and return immediately."""

    def restart(self, server: Server) -> None:
        """Restart a killed server with its existing data."""

    def stop(self) -> None:
        """Stop all servers."""


class System(Protocol):
    @property
    def name(self) -> str: ...

    def missing(self) -> str | None:
        """Return the reason that the system can't run on this machine, or None if it can."""

    def start(self, directory: Path, servers: int = SERVERS) -> Cluster:
        """Start new servers with their data under `directory`, and wait until they accept writes.

        Raises BenchmarkError.
        """


@contextmanager
def stopped_on_error(cluster: Cluster) -> Iterator[None]:
    """Stop the cluster if the block that starts it fails or is interrupted."""
    try:
        yield
    except BaseException:
        cluster.stop()
        raise


def http_request(method: str, path: str, port: int, body: bytes) -> bytes:
    head = (
        f"{method} {path} HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\n"
        f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
    )
    return head.encode() + body


def value(number: int) -> str:
    """Return a string of VALUE_BYTES characters, derived from `number`."""
    seed = f"{number:08}".encode()
    return base64.b64encode((seed * VALUE_BYTES)[: VALUE_BYTES * 3 // 4]).decode()


def wait_for[T](poll: Callable[[], T | None], description: str) -> T:
    """Call `poll` until it returns a result. Raises BenchmarkError after START_TIMEOUT_S."""
    deadline = time.monotonic() + START_TIMEOUT_S
    while True:
        result = poll()
        if result is not None:
            return result
        if time.monotonic() > deadline:
            raise BenchmarkError(f"timed out after {START_TIMEOUT_S:g} s waiting for {description}")
        time.sleep(0.02)
