"""One real server with ACLs on, and tokens with every combination of permissions that the tests need."""

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path
from typing import Any, NamedTuple

from tests.agent.processes import PATIENCE_S, get, running
from tests.polling import wait_until

NOBODY = "11111111-2222-3333-4444-555555555555"


class Answer(NamedTuple):
    status: int
    headers: Mapping[str, str]
    text: str

    @property
    def json(self) -> Any:
        return json.loads(self.text)


@dataclass
class AclServer:
    address: str
    data_dir: Path
    management: str = ""

    def ask(
        self, method: str, path: str, body: object = "", *, token: str | None = None, headers: Mapping[str, str] = {}
    ) -> Answer:
        """Send a request with `token`, by default the management token; "": without one. Streams are not read."""
        secret = self.management if token is None else token
        sent = {**({"X-Nomad-Token": secret} if secret else {}), **headers}
        connection = HTTPConnection(self.address, timeout=PATIENCE_S)
        try:
            connection.request(method, path, body if isinstance(body, str) else json.dumps(body), sent)
            answer = connection.getresponse()
            endless = answer.status == 200 and any(
                stream in path for stream in ("/monitor", "/event/", "/raftsim/events")
            )
            text = "" if endless else answer.read().decode("latin-1")
            return Answer(answer.status, dict(answer.headers), text)
        finally:
            connection.close()

    def bootstrap(self) -> None:
        self.management = self.ask("PUT", "/v1/acl/bootstrap", token="").json["SecretID"]

    def policy(self, name: str, rules: str) -> None:
        answer = self.ask("PUT", f"/v1/acl/policy/{name}", {"Name": name, "Rules": rules})
        assert answer.status == 200, answer.text

    def token(self, *policies: str, **fields: Any) -> dict[str, Any]:
        """Create a client token with these policies."""
        wanted = {"Type": "client", "Policies": policies, **fields}
        answer = self.ask("PUT", "/v1/acl/token", wanted)
        assert answer.status == 200, answer.text
        made: dict[str, Any] = answer.json
        return made


@contextmanager
def acl_server(directory: Path, **acl: Any) -> Iterator[AclServer]:
    """Run a single server in its own process, not bootstrapped. `acl`: the acl block of its configuration."""
    config = {
        "data_dir": str(directory / "data"),
        "ports": {"http": 0, "rpc": 0},
        "server": {"enabled": True, "bootstrap_expect": 1},
        "acl": {"enabled": True, **acl},
        "raftsim": {"faults": True},
    }
    (directory / "agent.json").write_text(json.dumps(config))
    with running("agent", f"-config={directory / 'agent.json'}") as agent:
        found = re.search(r"HTTP: ([0-9.:]+)", agent.wait_for("Advertise Addrs"))
        assert found
        wait_until(lambda: get(found[1], "/v1/status/leader")[0] == 200)
        yield AclServer(found[1], directory / "data" / "server")
