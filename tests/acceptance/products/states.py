"""Inject faults into real Nomad, Consul, and Vault servers, and check what `raftsim why` reports."""

import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from raftsim.products.registry import PRODUCTS as FACTS
from tests.cli.real_products import PRODUCTS, Refused, Servers, Vault, wait_until

HEALTHY = r"(?m)^Healthy: leader n\d, 3/3 servers up, tolerates 1 failure \(not checked: .*\)$"
CONSUL_ACL = {"enabled": True, "default_policy": "deny", "tokens": {"master": "root", "agent": "root"}}
_ACL_RULES = {
    "nomad": {
        "operator:read": 'operator {policy = "read"}',
        "agent:read": 'agent {policy = "read"}',
        "node:read": 'node {policy = "read"}',
    },
    "consul": {
        "operator:read": 'operator = "read"',
        "agent:read": 'agent_prefix "" {policy = "read"}',
        "node:read": 'node_prefix "" {policy = "read"}',
    },
}


class Row(NamedTuple):
    case: str
    real: str
    said: str
    right: bool


def raftsim(*words: str, env: Mapping[str, str] | None = None, cwd: Path | None = None) -> str:
    """The output of the command, or its error."""
    command = [str(Path(sys.executable).with_name("raftsim")), *words]
    done = subprocess.run(command, env=env, cwd=cwd, capture_output=True, text=True, check=False)
    return (done.stdout or done.stderr).strip()


def roles(servers: Servers) -> list[str]:
    """The running servers, the leader first."""
    leader = servers.await_leader(*servers.processes)
    return sorted(servers.processes, key=lambda name: (name != leader, name))


def asked(case: str, real: str, right: str, env: Mapping[str, str], *words: str) -> Row:
    """`right`: a pattern of the right answers."""
    began = time.monotonic()
    said = raftsim("why", *words, env=env)
    return Row(case, real, f"{said} ({time.monotonic() - began:.0f} s)", bool(re.search(right, said)))


def without(name: str) -> str:
    """A leader and one follower are left. The autopilot may have removed the third."""
    silent = rf"2/3 servers \w+, no fault tolerance \(not checked: .*\)\n\n{name} is"
    return rf"^\w+: leader (?!{name})n\d, ({silent}|2/2 servers up)"


def _without_at_follower(name: str) -> str:
    """Each server has its own HTTP port, so one follower's address may give no evidence that the leader can commit."""
    unverified = rf"^Unknown, .*: leader (?!{name})n\d, commits unverified\n\n{name} is(?s:.*)Pass the leader's address"
    return f"{without(name)}|{unverified}"


def _electing(name: str) -> str:
    """If the election ends while `why` is collecting evidence, it can only tell which server failed."""
    just_elected = rf"^Unknown, as seen from \S+\n\n{name} is"
    old_metrics = rf"^Unknown, .*: leader (?!{name})n\d, commits unverified\n\n{name} is(?s:.*)may be too old"
    return rf"{_without_at_follower(name)}|{just_elected}|{old_metrics}|^(No leader|Unknown)(?s:.*) election"


def _allow_removal(row: Row, servers: Servers, failed: str, follower: str) -> Row:
    """Once autopilot has removed the failed server, a follower's address gives no fault to report, and no verdict."""
    no_fault = rf"^Unknown, .*: leader (?!{failed})n\d, .*\n\n.*(Pass the leader's address|may be too old)"
    if not row.right and re.search(no_fault, row.said):
        is_removed = len(servers.members(follower)) == 2 and not servers.member(failed, follower)
        return row._replace(right=is_removed)
    return row


def _settle(servers: Servers) -> None:
    """Wait until the autopilot calls all servers healthy."""
    addresses = servers.address_option(*servers.processes)
    wait_until(lambda: re.search(HEALTHY, raftsim("why", addresses, env=servers.environment("n1"))))


def followers(folder: Path, product: str) -> Iterator[Row]:
    with PRODUCTS[product](folder) as servers:
        _settle(servers)
        leader, other, broken = roles(servers)
        for place, name in (("the leader", leader), ("a follower and the leader", other)):
            addresses = servers.address_option(name, leader)
            yield asked(f"healthy, asked at {place}", "3 run", HEALTHY, servers.environment(name), addresses)
        facts = FACTS[product].at(servers.type(f"{product} version", leader))
        started = facts.started.format(members=facts.members, health=facts.health)
        for command in (facts.members, facts.status_command, facts.health, started):
            servers.type(command, other)
        servers.signal(signal.SIGSTOP, broken)
        row = asked("follower frozen", "2 answer", _without_at_follower(broken), servers.environment(other))
        yield _allow_removal(row, servers, broken, other)
        addresses = servers.address_option(other, leader)
        yield asked("follower frozen, leader given", "2 answer", without(broken), servers.environment(other), addresses)
        servers.signal(signal.SIGCONT, broken)
        _settle(servers)
        leader, other, broken = roles(servers)
        servers.signal(signal.SIGTERM, broken)
        addresses = servers.address_option(other, leader)
        yield (row := asked("follower stopped", "2 run", without(broken), servers.environment(other), addresses))
        if advice := re.search(r"permanently lost, .*:\n +(.*) \(", row.said):
            with suppress(Refused):  # the autopilot of Consul may have been faster, which the next line accepts
                servers.type(advice[1], other)
            yield Row("the advice for it", "it is removed", advice[1], not servers.member(broken, leader))


def leaders(folder: Path, product: str, fault: str) -> Iterator[Row]:
    with PRODUCTS[product](folder) as servers:
        leader, other, third = roles(servers)
        env = servers.environment(other)
        servers.signal(signal.SIGSTOP if fault == "frozen" else signal.SIGTERM, leader)
        row = asked(f"leader {fault}, queried immediately", "an election", _electing(leader), env)
        yield _allow_removal(row, servers, leader, other)
        wait_until(lambda: servers.leader(other) in (other, third))
        row = asked(f"leader {fault}, just after the election", "a new leader", _electing(leader), env)
        yield _allow_removal(row, servers, leader, other)
        assert servers.writes()
        yield asked(
            f"a {fault} server under a new leader",
            "2 answer",
            without(leader),
            env,
            servers.address_option(other, third),
        )


def majority(folder: Path, product: str) -> Iterator[Row]:
    with PRODUCTS[product](folder) as servers:
        servers.signal(signal.SIGKILL, "n1", "n2")
        right = r"^No leader: quorum lost \(1/3 servers up(?s:.*)bring back n1 or n2"
        for case in ("two of 3 killed, queried immediately", "two of 3 killed, later"):
            yield asked(
                case, "1 runs", "^(No leader|Unknown)" if product == "vault" else right, servers.environment("n3")
            )
            time.sleep(10)


def seals(folder: Path) -> Iterator[Row]:
    with Vault(folder) as servers:
        leader, sealed, removed = roles(servers)
        servers.signal(signal.SIGTERM, sealed)
        servers.start(sealed)
        wait_until(lambda: servers.ask(sealed, "/v1/sys/seal-status"))
        yield (row := asked("sealed, asked at it", "sealed", "is sealed(?s:.*)Unseal ", servers.environment(sealed)))
        servers.type(f"{re.findall('vault operator unseal [^ ]+', row.said)[0]} -- {servers.key}", leader)
        _settle(servers)
        servers.take({"remove": removed})
        wait_until(lambda: (servers.ask(removed, "/v1/sys/seal-status") or {}).get("sealed"))
        right = "(?s)was removed.*aside.*raft join"
        yield asked("removed while it runs, asked at it", "sealed for good", right, servers.environment(removed))
        servers.signal(signal.SIGTERM, removed)
        (folder / removed).rename(folder / "old")
        servers.count = 1  # without retry_join
        servers.take({"join": {"ids": [removed]}})
        yield Row("the advice for it", "it joins", "empty its data, join", bool(servers.member(removed, leader)))


def _token(servers: Servers, rights: list[str]) -> str:
    name = f"p{len(rights)}"
    if servers.program == "vault":
        rules = " ".join(f'path "{path}" {{capabilities = ["read"]}}' for path in rights)
        servers.ask("n1", f"/v1/sys/policies/acl/{name}", {"policy": rules}, "PUT", 30)
        return servers.ask("n1", "/v1/auth/token/create", {"policies": [name]}, "POST", 30)["auth"]["client_token"]
    policy = {"Name": name, "Rules": "\n".join(_ACL_RULES[servers.program][right] for right in rights)}
    if servers.program == "nomad":
        servers.ask("n1", f"/v1/acl/policy/{name}", policy, "PUT", 30)
        return servers.ask("n1", "/v1/acl/token", {"Type": "client", "Policies": [name]}, "PUT", 30)["SecretID"]
    wait_until(lambda: isinstance(servers.ask("n1", "/v1/acl/policy", policy, "PUT", 30), dict))  # not at first
    return servers.ask("n1", "/v1/acl/token", {"Policies": [{"Name": name}]}, "PUT", 30)["SecretID"]


def tokens(folder: Path, product: str) -> Iterator[Row]:
    """Check that the permissions that `why` asks for are enough."""
    options = {"nomad": {"acl": {"enabled": True}}, "consul": {"acl": CONSUL_ACL}, "vault": {}}[product]
    with PRODUCTS[product](folder, **options) as servers:
        _settle(servers)

        def env(token: str) -> dict[str, str]:
            return servers.environment("n3") | {servers.variables[1]: token}

        for case, token in (("none", ""), ("wrong", "11111111-2222-3333-4444-555555555555")):
            yield (row := asked(f"token: {case}", "403", "(?s)403.*needs a token", env(token)))
        (advice,) = re.findall("needs a token.*", row.said)
        rights = re.findall(r"\w+:read|sys/[\w/]+", advice)
        token = _token(servers, rights)
        addresses = servers.address_option(*servers.processes)
        yield asked("token: as advised", "it is enough", HEALTHY, env(token), addresses)
        if product != "vault":
            gossip_token = _token(servers, [*rights, "node:read"])
            yield asked("token: also node:read", "it is enough", HEALTHY, env(gossip_token), addresses)
            servers.signal(signal.SIGKILL, "n1", "n2")
            yield asked("token: as advised, two of 3 killed", "1 runs", "^No leader: ", env(token))


def tls(folder: Path) -> Iterator[Row]:
    for words in ("ca create", "cert create -server"):
        raftsim("tls", *words.split(), cwd=folder)

    class Secured(Vault):
        ca = str(folder / "nomad-agent-ca.pem")
        tls = {  # noqa: RUF012
            f"tls_{key}_file": f"{folder}/global-server-nomad{end}.pem" for key, end in (("cert", ""), ("key", "-key"))
        }

        def address(self, name: str) -> str:
            return super().address(name).replace("http:", "https:")

    os.environ["SSL_CERT_FILE"] = Secured.ca  # for the requests of the test
    with Secured(folder) as servers:
        env = servers.environment(roles(servers)[1])
        del env["SSL_CERT_FILE"]
        address = env.pop("VAULT_ADDR")
        given, ca = f"-address={address}", {"VAULT_CACERT": Secured.ca}
        wait_until(lambda: re.search(HEALTHY, raftsim("why", env=env | ca | {"VAULT_ADDR": address})))
        yield asked("TLS: VAULT_ADDR, VAULT_CACERT", "3 run", HEALTHY, env | ca | {"VAULT_ADDR": address})
        yield asked("TLS: -address, -ca-cert", "3 run", HEALTHY, env, given, f"-ca-cert={Secured.ca}")
        yield asked("TLS: -address, VAULT_CACERT", "3 run", HEALTHY, env | ca, given)
        yield asked("TLS: -address, no CA", "not trusted", "certificate", env, given)
