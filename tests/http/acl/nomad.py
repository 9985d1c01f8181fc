"""Query a real Nomad for the permissions of tokens with random policies.

`python -m tests.http.acl.nomad SEED COUNT` prints one line of responses for each of COUNT tokens. Run it as `apart`
does, so that Nomad starts as a single server without clients, in a separate network namespace with only loopback.
"""

import json
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from typing import Any, Protocol

from benchmarks.isolation import isolate
from tests.http.acl.server import AclServer
from tests.polling import wait_until

APART = ("unshare", "--map-root-user", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh")
ADDRESS = "127.0.0.1:4646"
CONFIG = {
    "name": "n1",
    "bind_addr": "127.0.0.1",
    "advertise": {"http": "127.0.0.1", "rpc": "127.0.0.1", "serf": "127.0.0.1"},
    "disable_update_check": True,
    "server": {"enabled": True, "bootstrap_expect": 1},
    "acl": {"enabled": True},
}
SPACES = ("default", "default", "def*", "*")
PATHS = ("app/db", "app/*", "app/d*", "*", "*/db")  # few, so that policies often name the same one
WORDS = ("list", "read", "write", "destroy", "deny")
VARIABLES = ("app/db", "app/x", "other", "x/db")
SECRET = "the secret"


class Api(Protocol):
    """A real server or simulated ones."""

    def ask(self, method: str, path: str, body: object = "", *, token: str | None = None) -> Any: ...
    def policy(self, name: str, rules: str) -> None: ...
    def token(self, *policies: str) -> dict[str, Any]: ...


def random_tokens(seed: int, count: int) -> list[list[str]]:
    """The rules of all policies of each token."""
    rng = Random(seed)

    def rule() -> str:
        words = json.dumps(rng.sample(WORDS, rng.choice((0, 1, 1, 2, 2))))
        path = f'path "{rng.choice(PATHS)}" {{ capabilities = {words} }}'
        return f'namespace "{rng.choice(SPACES)}" {{ variables {{ {path} }} }}'

    return [
        [" ".join(rule() for _ in range(rng.randint(1, 3))) for _ in range(rng.randint(1, 3))] for _ in range(count)
    ]


def answers(api: Api, tokens: list[list[str]]) -> Iterator[str]:
    """For each token the variables that it may list, and the statuses of GET, PUT and DELETE for each of VARIABLES.

    A plus means that the response shows the items. None of the requests changes anything.
    """
    for path in VARIABLES:
        assert api.ask("PUT", f"/v1/var/{path}", {"Items": {"k": SECRET}}).status == 200
    for number, policies in enumerate(tokens):
        names = [f"t{number}-{place}" for place in range(len(policies))]
        for name, rules in zip(names, policies, strict=True):
            api.policy(name, rules)
        secret = api.token(*names)["SecretID"]
        listed = api.ask("GET", "/v1/vars", token=secret)
        found = [" ".join(variable["Path"] for variable in json.loads(listed.text))]
        for path in VARIABLES:
            replies = [
                api.ask(method, f"/v1/var/{path}{query}", {"Items": {"k": "v"}}, token=secret)
                for method, query in (("GET", ""), ("PUT", "?cas=1"), ("DELETE", "?cas=1"))
            ]
            found.append(" ".join(f"{reply.status}{'+' * (SECRET in reply.text)}" for reply in replies))
        yield " | ".join(found)


@contextmanager
def nomad_server(directory: Path) -> Iterator[AclServer]:
    (directory / "nomad.json").write_text(json.dumps({**CONFIG, "data_dir": str(directory / "data")}))
    with (directory / "log").open("wb") as log:
        process = subprocess.Popen(["nomad", "agent", f"-config={directory / 'nomad.json'}"], stdout=log, stderr=log)
    try:
        server = AclServer(ADDRESS, directory)

        def is_ready() -> bool:
            """It can encrypt variables as soon as it has a key."""
            try:
                return '"kid"' in server.ask("GET", "/.well-known/jwks.json").text
            except OSError:
                return False

        wait_until(is_ready)
        server.bootstrap()
        yield server
    finally:
        process.kill()
        process.wait()


def obstacle(server: str = "nomad") -> str:
    """The reason why this server cannot be started here, or ""."""
    for program in (server, "unshare", "ip"):
        if shutil.which(program) is None:
            return f"{program} isn't on PATH"
    return subprocess.run([*APART, "true"], capture_output=True, text=True, check=False).stderr


def apart(seed: int, count: int) -> list[str]:
    """The answers of a Nomad in its own network namespace."""
    command = [*APART, sys.executable, "-m", __name__, str(seed), str(count)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines()


if __name__ == "__main__":
    isolate()
    with TemporaryDirectory() as place, nomad_server(Path(place)) as nomad:
        for line in answers(nomad, random_tokens(*map(int, sys.argv[1:]))):
            print(line)  # noqa: T201
