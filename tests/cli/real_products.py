"""Real servers of Nomad, Consul and Vault on the loopback interface, which tests stop, freeze and start again.

They use fixed ports and must not reach other hosts, so they run in a network namespace that has only loopback: the
command `APART` of tests/http/acl/nomad.py starts a module there.
"""

import json
import os
import re
import signal
import subprocess
import time
from collections import defaultdict
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from http.client import HTTPException
from itertools import pairwise
from pathlib import Path
from threading import Event, Thread
from typing import Any, Self
from urllib.error import HTTPError
from urllib.request import Request, urlopen
from uuid import NAMESPACE_DNS, uuid5

from raftsim.local_cluster.cluster_spec import ClusterSpec, NodePlan
from raftsim.local_cluster.product_node import ProductNode
from raftsim.products.programs import adapter_of
from raftsim.products.registry import PRODUCTS as FACTS
from tests import polling

PATIENCE_S = 120.0
_HTTP, _RPC, _GOSSIP = 5200, 5210, 5220  # the ports of server k are k higher


class Refused(Exception):
    """Raised when the product rejects a step."""


wait_until = partial(polling.wait_until, within_s=PATIENCE_S, interval_s=0.25)  # real products are slow


class Servers:
    """A cluster of `count` servers, n1, n2 and so on. `options`: more keys of the configuration."""

    program: str
    token_header: str
    variables: tuple[str, str]  # of the address and of the token
    a_write: tuple[str, Any]  # path and body
    stopped_s = 45.0  # a stall this long is treated as an outage
    raft_configuration = "/v1/operator/raft/configuration"

    def __init__(self, folder: Path, count: int = 3, **options: Any) -> None:
        self.folder = folder
        self.options = options
        self.numbers = {f"n{k}": k for k in range(1, count + 1)}
        self.count = count
        self.token = ""
        self.hosts: defaultdict[str, str] = defaultdict(lambda: "127.0.0.1")
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        try:
            for name in self.numbers:
                self.start(name)
            self.prepare()
        except BaseException:
            self.stop()
            raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def prepare(self) -> None:
        """Wait until every server is a voter and all agree on a leader."""
        wait_until(lambda: [one.get("Voter") for one in self.members()] == [True] * len(self.numbers))
        self.await_leader(*self.numbers)
        assert self.writes(PATIENCE_S)

    def configuration(self, k: int) -> dict[str, Any]:
        """Return the adapter's configuration, with the product's default timeouts and no relays."""
        election_s = float(FACTS[self.program].election[0].removesuffix("s"))
        spec = ClusterSpec(self.count, autopilot=True, election_timeout_min_s=election_s, program=self.program)
        nodes: dict[int, ProductNode] = {}
        for name, n in self.numbers.items():
            id = name if self.program == "vault" else str(uuid5(NAMESPACE_DNS, name))
            plan = NodePlan(name, id, _HTTP + n, _RPC + n, str(self.folder / name), _GOSSIP + n)
            nodes[n] = adapter_of(self.program)(plan, self.folder / name, spec, nodes.values)

        def at_its_host(address: re.Match[str]) -> str:
            return self.hosts[f"n{address[1][-1] if address[1] else k}"] + (address[1] or "")

        return json.loads(re.sub(r"127\.0\.0\.[12](:\d+)?", at_its_host, json.dumps(nodes[k].configuration())))

    def address(self, name: str) -> str:
        return f"http://{self.hosts[name]}:{_HTTP + self.numbers[name]}"

    def raft_address(self, name: str) -> str:
        return f"{self.hosts[name]}:{_RPC + self.numbers[name]}"

    def start(self, name: str) -> None:
        self.numbers.setdefault(name, int(name[1:]))
        file = self.folder / f"{name}.json"
        (self.folder / name).mkdir(exist_ok=True)
        file.write_text(json.dumps(self.configuration(self.numbers[name]) | self.options))
        with (self.folder / f"{name}.log").open("ab") as log:
            command = [self.program, *adapter_of(self.program).arguments, str(file)]
            self.processes[name] = subprocess.Popen(command, stdout=log, stderr=log)

    def signal(self, number: signal.Signals, *names: str) -> None:
        for name in names:
            self.processes[name].send_signal(number)
            if number not in (signal.SIGSTOP, signal.SIGCONT):
                self._await_end(name)

    def _await_end(self, name: str) -> None:
        self.processes[name].wait(PATIENCE_S)
        del self.processes[name]

    def stop(self) -> None:
        self.signal(signal.SIGKILL, *self.processes)

    def request(self, name: str, path: str, body: Any, method: str, timeout_s: float) -> tuple[int, bytes]:
        """The status is 0 if the server does not answer."""
        headers = {self.token_header: self.token} if self.token else {}
        data = None if body is None else json.dumps(body).encode()
        try:
            with urlopen(Request(self.address(name) + path, data, headers, method=method), timeout=timeout_s) as answer:
                return answer.status, answer.read()
        except HTTPError as error:
            with error:
                return error.code, error.read()
        except OSError, HTTPException:
            return 0, b""

    def ask(self, name: str, path: str, body: Any = None, method: str = "GET", timeout_s: float = 5) -> Any:
        """Return the decoded response for any status, or None if the server doesn't respond."""
        status, text = self.request(name, path, body, method, timeout_s)
        try:
            return json.loads(text)
        except ValueError:
            return text.decode() if status else None

    def write(self, name: str) -> bool:
        return self.request(name, *self.a_write, "PUT", 2)[0] in (200, 204)

    def writes(self, within_s: float = 0.0) -> bool:
        """Whether a write is acknowledged in time."""
        try:
            wait_until(lambda: any(map(self.write, list(self.processes))), within_s=within_s or self.stopped_s)
        except polling.TimedOut:
            return False
        return True

    @contextmanager
    def pauses(self) -> Iterator[list[float]]:
        """Write to every current server ten times a second.

        On exit, the list holds the longest gap between two acknowledgments.
        """
        times: list[float] = []
        over = Event()

        def keep_writing(name: str) -> None:
            while not over.wait(0.1):
                if self.write(name):
                    times.append(time.monotonic())

        writers = [Thread(target=keep_writing, args=(name,)) for name in self.processes]
        longest: list[float] = []
        for writer in writers:
            writer.start()
        try:
            wait_until(lambda: times)
            yield longest
            time.sleep(1)
        finally:
            over.set()
            for writer in writers:
                writer.join()
        longest.append(max((late - early for early, late in pairwise(sorted(times))), default=0.0))

    def environment(self, name: str) -> dict[str, str]:
        """Return the environment variables that point the product's CLI at this server."""
        return {**os.environ, **dict(zip(self.variables, (self.address(name), self.token), strict=True))}

    def address_option(self, *names: str) -> str:
        """Return -address for these servers. Their ports differ, so raftsim can't guess the leader's address."""
        return f"-address={','.join(map(self.address, dict.fromkeys(names)))}"

    def type(self, command: str, name: str) -> str:
        """Run a command against this server and return its output. Raises Refused."""
        shell = ["bash", "-c", command]
        done = subprocess.run(shell, env=self.environment(name), capture_output=True, text=True, check=False)
        if done.returncode:
            raise Refused(f"{command}: {(done.stderr or done.stdout).strip()[:200]}")
        return done.stdout

    def take(self, step: Mapping[str, Any]) -> None:
        """Take a step of a plan with the commands of the runbook, and wait for its effect. Raises Refused."""
        ((verb, value), *_) = step.items()
        if verb == "run":
            time.sleep(float(value.removesuffix("s")))
            return
        name = value["ids"][0] if verb == "join" else value
        via = next(one for one in self.processes if one != name)
        for text in FACTS[self.program].commands["add" if verb == "join" else verb]:
            self.follow(text, name, name if text.startswith("on ") else via)
        try:
            if verb in ("join", "start"):
                wait_until(lambda: self.leader(name) and self.member(name, via))
            elif verb == "promote":
                wait_until(lambda: self.member(name, via).get("Voter"), within_s=40)
            elif verb in ("remove", "leave"):
                wait_until(lambda: self.members(via) and not self.member(name, via), within_s=30)
        except polling.TimedOut as error:
            raise Refused(f"{verb} {name}: {error}") from None

    def follow(self, text: str, name: str, via: str) -> None:
        if command := re.search(f"`({self.program} .*)`", text):
            id = self.member(name, via).get("ID", name)
            self.type(command[1].format(name=name, id=id), via)
            if text.endswith("leave`"):
                self._await_end(name)
        elif "leave_on_terminate" in text and not self.options.get("leave_on_terminate"):
            self.signal(signal.SIGINT, name)  # the same for one server only, by `leave_on_interrupt`
        elif " stop " in text:
            self.signal(signal.SIGTERM, name)
        elif " start " in text:
            self.start(name)

    def member(self, name: str, via: str) -> dict[str, Any]:
        """Return the server's entry in the Raft configuration on `via`, or an empty dictionary."""
        return next((one for one in self.members(via) if self._name(one["Address"]) == name), {})

    def members(self, name: str = "n1") -> list[dict[str, Any]]:
        """Return the Raft configuration, or an empty list if it's unavailable."""
        answer = self.ask(name, self.raft_configuration)
        return answer["Servers"] or [] if isinstance(answer, dict) and "Servers" in answer else []

    def leader(self, name: str) -> str:
        """Return the leader that this server reports, or an empty string."""
        return self._name(self.ask(name, "/v1/status/leader"))

    def _name(self, address: Any) -> str:
        port = str(address or "").rpartition(":")[2]
        return f"n{int(port) - _RPC}" if port.isdecimal() else ""

    def await_leader(self, *names: str) -> str:
        """Wait until these servers agree on a running leader, and return its name."""
        wait_until(lambda: len(found := {self.leader(name) for name in names}) == 1 and found <= self.processes.keys())
        return self.leader(names[0])


class Nomad(Servers):
    program = "nomad"
    token_header = "X-Nomad-Token"
    variables = ("NOMAD_ADDR", "NOMAD_TOKEN")
    a_write = ("/v1/namespace/test", {"Name": "test"})
    stopped_s = 12.0

    def configuration(self, k: int) -> dict[str, Any]:
        return super().configuration(k) | {"leave_on_interrupt": True}

    def prepare(self) -> None:
        if "acl" in self.options:
            self.await_leader(*self.numbers)
            self.token = self.ask("n1", "/v1/acl/bootstrap", {}, "POST", 30)["SecretID"]
        super().prepare()


class Consul(Servers):
    program = "consul"
    token_header = "X-Consul-Token"
    variables = ("CONSUL_HTTP_ADDR", "CONSUL_HTTP_TOKEN")
    a_write = ("/v1/kv/test", "value")

    def prepare(self) -> None:
        self.token = self.options.get("acl", {}).get("tokens", {}).get("master", "")
        super().prepare()


class Vault(Servers):
    program = "vault"
    token_header = "X-Vault-Token"
    raft_configuration = "/v1/sys/storage/raft/configuration"
    variables = ("VAULT_ADDR", "VAULT_TOKEN")
    a_write = ("/v1/cubbyhole/test", {"key": "value"})
    key = ""
    ca = ""
    tls: Mapping[str, Any] = {"tls_disable": True}

    def configuration(self, k: int) -> dict[str, Any]:
        first = {"leader_api_addr": self.address("n1"), **({"leader_ca_cert_file": self.ca} if self.ca else {})}
        join = {"retry_join": first} if 1 < k <= self.count else {}
        configuration = super().configuration(k)
        configuration["api_addr"] = self.address(f"n{k}")
        configuration["listener"]["tcp"] |= {"tls_disable": False, **self.tls}
        configuration["storage"]["raft"].pop("retry_join", None)  # a later server joins by the command of a runbook
        configuration["storage"]["raft"] |= join
        return configuration

    def prepare(self) -> None:
        """Initialize the first server and unseal all. A new server gets its vote after ten quiet seconds."""
        wait_until(lambda: self.ask("n1", "/v1/sys/init") is not None)
        keys = self.ask("n1", "/v1/sys/init", {"secret_shares": 1, "secret_threshold": 1}, "PUT", 30)
        self.token, self.key = keys["root_token"], keys["keys_base64"][0]
        for name in self.numbers:
            self.unseal(name)
        super().prepare()

    def follow(self, text: str, name: str, via: str) -> None:
        if " join " in text:
            self.start(name)
        if " join " in text or "unseal" in text:
            wait_until(lambda: self.ask(name, "/v1/sys/seal-status"))
            leader = self.await_leader(next(iter(self.processes))) if " join " in text else ""
            text = text.replace("LEADER_ADDRESS", leader and self.address(leader))
        super().follow(text.replace("unseal", f"unseal -- {self.key}"), name, via)

    def unseal(self, name: str) -> None:
        def is_open() -> bool:
            answer = self.ask(name, "/v1/sys/unseal", {"key": self.key}, "PUT", 30)
            return isinstance(answer, dict) and answer.get("sealed") is False

        wait_until(is_open)

    def members(self, name: str = "n1") -> list[dict[str, Any]]:
        answer = self.ask(name, self.raft_configuration)
        servers = answer.get("data", {}).get("config", {}).get("servers", []) if isinstance(answer, dict) else []
        return [{"ID": one["node_id"], "Address": one["address"], "Voter": one["voter"]} for one in servers]

    def leader(self, name: str) -> str:
        answer = self.ask(name, "/v1/sys/leader")
        return self._name(answer.get("leader_cluster_address") if isinstance(answer, dict) else "")


PRODUCTS: Mapping[str, type[Servers]] = {one.program: one for one in (Nomad, Consul, Vault)}
