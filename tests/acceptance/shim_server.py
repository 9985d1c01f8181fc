"""Starts servers as the tests of Nomad's Go package `api` do: a command `nomad`, and a configuration in JSON."""

import json
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from urllib.error import URLError

from nomadpy import Client, Config

from tests.agent.processes import PATIENCE_S
from tests.cli.terminal import environment, run
from tests.network.helpers import reserved_ports
from tests.polling import wait_until


class ShimServer:
    """A running server. `serf` is its gossip address."""

    def __init__(self, ports: list[int], process: subprocess.Popen[bytes]) -> None:
        self._http, _, serf = ports
        self._process = process
        self.serf = f"127.0.0.1:{serf}"
        self.name = f"node-{self._http}"

    def client(self, secret: str = "") -> Client:
        return Client(Config(address=f"http://127.0.0.1:{self._http}", secret_id=secret))

    def stop(self) -> None:
        self._process.send_signal(signal.SIGINT)
        self._process.wait(PATIENCE_S)


@contextmanager
def shim_server(directory: Path, *, expect: int = 1, acl: bool = False, **more: Any) -> Iterator[ShimServer]:
    """A server that has a leader, unless `expect` is 0. `more`: further keys of the configuration."""
    nomad = run("shim", str(directory)).out.strip()
    with reserved_ports(3) as ports:
        data = directory / f"data-{ports[0]}"
        data.mkdir()
        config = {
            "name": f"node-{ports[0]}",
            "data_dir": str(data),
            "disable_update_check": True,
            "log_level": "ERROR",
            "ports": dict(zip(("http", "rpc", "serf"), ports, strict=True)),
            "server": {"enabled": True, "bootstrap_expect": expect},
            "client": {"enabled": False},
            "vault": {"enabled": False},
            "acl": {"enabled": acl},
            **more,
        }
        file = data / "nomad123456"  # without an extension, as in the tests of Nomad
        file.write_text(json.dumps(config))
        with subprocess.Popen([nomad, "agent", "-config", file], env=environment()) as process:
            server = ShimServer(ports, process)
            try:
                wait_until(lambda: _ready(server.client(), led=expect > 0))
                yield server
            finally:
                server.stop()


def _ready(client: Client, *, led: bool) -> bool:
    try:
        if led:
            return bool(client.query("/.well-known/jwks.json")[0]["keys"])
        return bool(client.operator.metrics())
    except URLError:
        return False
