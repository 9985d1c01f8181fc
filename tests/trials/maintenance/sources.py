"""The ways in which a user gives a cluster to `twin`: by address, or as output copied from a terminal."""

import json
import random
from dataclasses import dataclass, field

from tests.trials.cluster import Cluster, Server

_CONFIGURATION = "curl /v1/operator/raft/configuration"
_AUTOPILOT_HEALTH = "curl /v1/operator/autopilot/health"
_ETCD_FORMATS = ("", " -w table", " -w json", " -w fields")
_VAULT_FORMATS = ("", " -format=json", " -format=yaml")

# These commands show the Raft configuration.
_MEMBER_LISTS = {
    "nomad": [
        *["nomad operator raft list-peers"] * 3,
        "nomad operator autopilot health -json",
        _CONFIGURATION,
        _AUTOPILOT_HEALTH,
    ],
    "consul": [*["consul operator raft list-peers"] * 3, _CONFIGURATION, _AUTOPILOT_HEALTH],
    "vault": [
        f"vault operator raft {command}{option}"
        for command in ("list-peers", "autopilot state")
        for option in _VAULT_FORMATS
    ],
    "etcd": [f"etcdctl member list{option}" for option in _ETCD_FORMATS],
}
# These commands show servers, but not which of them the Raft configuration contains.
_STATUS_REPORTS = {
    "nomad": [f"nomad server members{option}" for option in ("", " -verbose", " -json")],
    "consul": ["consul members", "consul members -detailed"],
    "vault": [f"vault status{option}" for option in _VAULT_FORMATS],
    "etcd": [f"etcdctl endpoint status --cluster{option}" for option in _ETCD_FORMATS],
}
_PROMPTS = {
    "redirected": "",
    "prompt": "$ ",
    "root": "[root@bastion ~]# ",
    "colors": "\x1b[01;32mops@bastion\x1b[00m:\x1b[01;34m~\x1b[00m$ ",
    "windows": "PS C:\\Users\\ops> ",
}
_METHOD_WEIGHTS = {"address": 30, "environment": 12, "member list": 28, "member list and status": 24, "status": 6}


@dataclass(frozen=True)
class Source:
    method: str
    commands: list[str] = field(default_factory=list)
    terminal: str = "redirected"
    single_file: bool = False  # Whether the output of all commands is copied as one terminal session.

    @property
    def lists_members(self) -> bool:
        return self.method != "status"


def draw_source(rng: random.Random, product: str) -> Source:
    [method] = rng.choices(list(_METHOD_WEIGHTS), list(_METHOD_WEIGHTS.values()))
    commands = []
    if "member list" in method:
        commands.append(rng.choice(_MEMBER_LISTS[product]))
    if "status" in method:
        commands.append(rng.choice(_STATUS_REPORTS[product]))
    if not commands:
        return Source(method)
    rng.shuffle(commands)
    terminal = rng.choice(["redirected", *_PROMPTS])
    return Source(method, commands, terminal, single_file=terminal != "redirected" and rng.random() < 0.3)


def capture(source: Source, cluster: Cluster, server: Server) -> list[str]:
    """Run the source's commands against `server`, and return the contents of the files that the user saves."""
    prompt = _PROMPTS[source.terminal]
    files = []
    for command in source.commands:
        typed, output, errors = _run(command, cluster, server)
        # If a redirected command only prints an error, the user copies that from the terminal.
        files.append(f"{prompt}{typed}\n{errors}{output}" if prompt else output or errors)
    if source.single_file:
        files = ["".join(files)]
    newline = "\r\n" if source.terminal == "windows" else "\n"
    return [f"{text}{prompt}".replace("\n", newline) for text in files]


def _run(command: str, cluster: Cluster, server: Server) -> tuple[str, str, str]:
    """Return the command as the user types it, its standard output, and its standard error."""
    if command.startswith("curl "):
        path = command.removeprefix("curl ")
        document = cluster.request(server, "GET", path).document
        return f"curl -s {cluster.api_url(server)}{path} | jq", json.dumps(document, indent=2) + "\n", ""
    result = cluster.run(command, server)
    return command, result.stdout, result.stderr
