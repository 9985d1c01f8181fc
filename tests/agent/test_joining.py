"""Live agents that find each other through `retry_join` and then bootstrap, join, leave, and rejoin a cluster.

Servers in different regions never become members of the same cluster, no matter how they're joined.
"""

import json
import os
import signal
import socket
from contextlib import ExitStack
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import pytest

from raftsim.agent.free_ports import free_ports
from raftsim.network.wire.foreign_protocols import HTTP_PORT
from tests.agent.machines import Machines
from tests.agent.processes import PATIENCE_S, Running, raftsim, running
from tests.network.helpers import reserved_ports
from tests.polling import wait_until

pytestmark = pytest.mark.live

STARTED = "==> raftsim agent started!"


@pytest.fixture
def stack() -> Any:
    with ExitStack() as stack:
        yield stack


def test_three_servers_bootstrap_and_a_fourth_joins_leaves_and_rejoins(tmp_path: Path, stack: ExitStack) -> None:
    machines = Machines(tmp_path, 4)
    first = stack.enter_context(
        running(*machines.agent(1, 1, expect=3), "-cluster-id=mine")
    )  # its own address in retry_join is ignored
    first.wait_for("found 1 of 3 servers")
    for number in (2, 3):
        stack.enter_context(running(*machines.agent(number, 1, expect=3), "-cluster-id=mine"))
    three = {"n1.global": True, "n2.global": True, "n3.global": True}
    wait_until(lambda: first.process.poll() is not None or STARTED in first.output)
    wait_until(lambda: machines.peers(1) == three)
    assert machines.asked(1, "/v1/raftsim/status")["cluster_id"] == "mine"

    joins = machines.agent(4, 1, 2, leave_on_terminate=True)
    with running(*joins) as fourth:
        wait_until(lambda: machines.peers(2) == three | {"n4.global": False})
        assert fourth.end(signal.SIGTERM) == 0
        assert "raftsim.agent: left the cluster" in fourth.output
    assert machines.peers(1) == three
    wait_until(lambda: machines.statuses(3)["n4.global"] == "left")
    with running(*joins):
        wait_until(lambda: machines.peers(2) == three | {"n4.global": False})
        wait_until(lambda: machines.statuses(3)["n4.global"] == "alive")


def test_operator_joins_two_servers(tmp_path: Path, stack: ExitStack) -> None:
    machines = Machines(tmp_path, 3)
    single = stack.enter_context(running(*machines.agent(1, expect=1)))
    single.wait_for("entering leader state")
    waiting = stack.enter_context(running(*machines.agent(2, 3, interval="1h")))
    waiting.wait_for(f"no existing cluster found at {machines.rpc[2]}")
    joined = raftsim("server", "join", machines.rpc[1], env={"NOMAD_ADDR": f"http://{machines.http[0]}"})
    assert (joined.returncode, joined.stdout) == (0, "Joined 1 servers successfully\n")
    wait_until(lambda: machines.peers(1) == {"n1.global": True, "n2.global": False})
    again = raftsim("server", "join", machines.rpc[0], env={"NOMAD_ADDR": f"http://{machines.http[1]}"})
    assert again.stdout == "Joined 1 servers successfully\n"

    other = stack.enter_context(running(*machines.agent(3, expect=1)))
    other.wait_for("entering leader state")
    apart = f"-data-dir={tmp_path / 'other'}", "-rpc-port=0", "-http-port=0"
    with running(*machines.agent(2, 1), "-cluster-id=mine", *apart) as picky:
        assert picky.wait() == 1
    assert "belong to cluster" in picky.output
    met = raftsim("server", "join", machines.rpc[2], env={"NOMAD_ADDR": f"http://{machines.http[0]}"})
    assert (met.returncode, met.stdout) == (1, "")
    assert f"{machines.rpc[2]}: n3.global belongs to cluster" in met.stderr
    assert set(machines.peers(1)) == {"n1.global", "n2.global"}
    with reserved_ports(1) as [closed]:
        nobody = raftsim("server", "join", f"127.0.0.1:{closed}", env={"NOMAD_ADDR": f"http://{machines.http[0]}"})
    assert nobody.returncode == 1
    assert nobody.stderr.startswith(
        f"Error joining: failed joining: 1 error occurred:\n\t* failed to join 127.0.0.1:{closed}:"
    )


def test_pending_join_request_completes_after_the_server_becomes_a_member(tmp_path: Path, stack: ExitStack) -> None:
    machines = Machines(tmp_path, 2)
    single = stack.enter_context(running(*machines.agent(1, expect=1)))
    stack.enter_context(running(*machines.agent(2)))
    single.wait_for("entering leader state")
    wait_until(lambda: machines.asked(2, "/v1/metrics"))
    silent = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
    silent.settimeout(PATIENCE_S)
    asked = HTTPConnection(machines.http[1], timeout=PATIENCE_S)
    asked.request("PUT", f"/v1/agent/join?address=127.0.0.1:{silent.getsockname()[1]}")
    before, _ = silent.accept()
    joined = raftsim("server", "join", machines.rpc[1], env={"NOMAD_ADDR": f"http://{machines.http[0]}"})
    assert joined.stdout == "Joined 1 servers successfully\n"
    again, _ = silent.accept()  # the new member retries the request
    before.close()
    again.close()
    assert json.loads(asked.getresponse().read())["num_joined"] == 0
    asked.close()


def test_servers_join_through_gossip_ports_and_regions_see_each_other(tmp_path: Path, stack: ExitStack) -> None:
    machines = Machines(tmp_path, 3)
    gossip = free_ports("127.0.0.1", 3)

    def start(number: int, region: str, expect: int) -> None:
        ports = [int(address.split(":")[1]) for address in (machines.http[number - 1], machines.rpc[number - 1])]
        named = dict(zip(("http", "rpc", "serf"), [*ports, gossip[number - 1]], strict=True))
        stack.enter_context(running(*machines.agent(number, expect=expect, region=region, ports=named)))

    start(1, "a", 1)
    start(2, "a", 0)
    start(3, "b", 1)
    wait_until(lambda: machines.asked(1, "/v1/status/leader") and machines.asked(3, "/v1/status/leader"))
    wait_until(lambda: machines.asked(2, "/v1/metrics"))  # it serves clients while it waits
    for address in (gossip[1], gossip[2]):
        joined = raftsim("server", "join", f"127.0.0.1:{address}", env={"NOMAD_ADDR": f"http://{machines.http[0]}"})
        assert joined.stdout == "Joined 1 servers successfully\n"
        assert machines.statuses(1) == {"n1.a": "alive", "n2.a": "alive"}
    wait_until(lambda: machines.peers(2) == {"n1.a": True, "n2.a": False})
    wait_until(lambda: [machines.asked(number, "/v1/regions") for number in (1, 2, 3)] == [["a", "b"]] * 3)
    assert machines.asked(2, "/v1/status/peers?region=b") == [machines.rpc[2]]
    assert sorted(machines.asked(3, "/v1/status/peers?region=a")) == sorted(machines.rpc[:2])
    left = raftsim("server", "force-leave", "n2.a", env={"NOMAD_ADDR": f"http://{machines.http[0]}"})
    assert left.returncode == 0
    assert machines.statuses(1) == {"n1.a": "alive", "n2.a": "leaving"}


def test_waiting_server_can_be_stopped_and_honors_retry_max(tmp_path: Path) -> None:
    machines = Machines(tmp_path, 2)
    with running(*machines.agent(1, 2, expect=2)) as waiting:
        waiting.wait_for("found 1 of 2 servers")
        assert waiting.end(signal.SIGINT) == 1
    assert waiting.lines[-1] == "==> Caught signal: interrupt"
    with running(*machines.agent(1, 2, expect=2), "-retry-max=2", "-retry-interval=10ms") as impatient:
        assert impatient.wait() == 1
    assert f"gave up after 2 attempts: found 1 of 2 servers; {machines.rpc[1]} is missing" in impatient.output
    assert "Traceback" not in impatient.output


def test_wrong_port_is_reported_in_both_directions(tmp_path: Path, stack: ExitStack) -> None:
    machines = Machines(tmp_path, 2)
    single = stack.enter_context(running(*machines.agent(1, expect=1)))
    single.wait_for("entering leader state")
    api = {"NOMAD_ADDR": f"http://{machines.http[0]}"}
    joined = raftsim("server", "join", machines.http[0], env=api)
    assert joined.returncode == 1
    assert f"failed to join {machines.http[0]}: {HTTP_PORT}" in joined.stderr
    machines.rpc[0], rpc = machines.http[0], machines.rpc[0]
    waiting = stack.enter_context(running(*machines.agent(2, 1)))
    waiting.wait_for(f"{machines.http[0]}: {HTTP_PORT}")
    for address, url in ((rpc, machines.http[0]), (machines.rpc[1], machines.http[1])):
        asked = raftsim("server", "members", env={"NOMAD_ADDR": f"http://{address}"})
        assert asked.returncode == 1
        assert "RPC port" in asked.stderr
        assert f"http://{url}" in asked.stderr
    logged = "API is at http://"
    single.wait_for(logged + machines.http[0])
    waiting.wait_for(logged + machines.http[1])


def test_corrected_list_takes_effect_before_bootstrap(tmp_path: Path, stack: ExitStack) -> None:
    machines = Machines(tmp_path, 3)

    def start(number: int, other: int) -> Running:
        """The list is complete, so the server doesn't have to query any other server for the initial servers."""
        server = {"enabled": True, "bootstrap_expect": 2, "retry_join": [machines.rpc[other - 1]]}
        return stack.enter_context(running(*machines.agent(number, server=server)))

    first = start(1, 3)
    first.wait_for(f"found 1 of 2 servers; {machines.rpc[2]} is missing")
    diagnosis = raftsim("why", env={"NOMAD_ADDR": f"http://{machines.http[0]}"}).stdout
    assert f"found 1 of 2 servers; {machines.rpc[2]} is missing" in diagnosis
    first.end(signal.SIGTERM)
    start(1, 2)
    start(2, 1)
    wait_until(lambda: machines.peers(1) == {"n1.global": True, "n2.global": True})


# Replaces the resolver of an agent, so that no query leaves this machine. The file "names.json" has the names.
RESOLVER = """
import json, pathlib, socket, sys
sys.modules["uvloop"] = None  # it has its own resolver
real = socket.getaddrinfo
def getaddrinfo(host, port, family=0, type=0, proto=0, flags=0):
    hosts = json.loads(pathlib.Path(__file__).with_name("names.json").read_text()).get(host, [host])
    return [found for one in hosts for found in real(one, port, family, type, proto, flags | socket.AI_NUMERICHOST)]
socket.getaddrinfo = getaddrinfo
"""


class HostnameAgents:
    """Agents at 127.0.0.N that use the same ports, along with hostnames for them."""

    def __init__(self, directory: Path, stack: ExitStack) -> None:
        self.directory, self.stack = directory, stack
        self.http, self.rpc = free_ports("127.0.0.1", 2)
        (directory / "sitecustomize.py").write_text(RESOLVER)
        self.name()

    def name(self, **numbers: str) -> None:
        names = {name: [f"127.0.0.{number}" for number in some] for name, some in numbers.items()}
        (self.directory / "new.json").write_text(json.dumps(names))
        (self.directory / "new.json").replace(self.directory / "names.json")

    def start(self, number: int, expect: int, *names: str, more: tuple[str, ...] = ()) -> Running:
        place = f"-bind=127.0.0.{number}", f"-http-port={self.http}", f"-rpc-port={self.rpc}"
        own = f"-node=n{number}", f"-data-dir={self.directory}/n{number}", f"-bootstrap-expect={expect}"
        join = "-retry-interval=200ms", *(f"-retry-join={name}:{self.rpc}" for name in names)
        environment = {**os.environ, "PYTHONPATH": str(self.directory)}
        return self.stack.enter_context(running("agent", "-server", *place, *own, *join, *more, env=environment))

    def command(self, *words: str) -> Any:
        return raftsim(*words, env={"NOMAD_ADDR": f"http://127.0.0.1:{self.http}"})


@pytest.mark.linux  # macOS has no loopback addresses other than 127.0.0.1
def test_one_hostname_for_all_servers(tmp_path: Path, stack: ExitStack) -> None:
    """With two servers, the hostname plus the server's own address looks like a complete list."""
    named = HostnameAgents(tmp_path, stack)
    first = named.start(1, 2, "servers")
    first.wait_for(f"found 1 of 2 servers; failed to resolve servers:{named.rpc}: ")
    diagnosis = named.command("why").stdout
    assert "failed to resolve servers" in diagnosis
    assert "missing" not in diagnosis
    named.name(servers="1")
    wait_until(lambda: [line for line in first.lines if line.startswith(" ")][-1].strip() == "found 1 of 2 servers")
    second = named.start(2, 2)  # it has no list: the first one must find it
    second.wait_for(STARTED)
    named.name(servers="129")  # no server is at the last address
    first.wait_for(STARTED)
    wait_until(lambda: named.command("operator", "raft", "list-peers").stdout.count(" true") == 2)


def test_misspelled_hostname_in_a_complete_list(tmp_path: Path, stack: ExitStack) -> None:
    named = HostnameAgents(tmp_path, stack)
    named.name(one="1")
    (tmp_path / "one.json").write_text('{"advertise": {"rpc": "one"}}')
    first = named.start(1, 2, "one", "tow", more=(f"-config={tmp_path}/one.json",))
    reason = f"found 1 of 2 servers; failed to resolve tow:{named.rpc}: "
    first.wait_for(reason)
    assert reason in named.command("why").stdout


CONFLICT = "n2 is in region rome, but this server is in oslo"


def why(machines: Machines, number: int) -> str:
    return raftsim("why", env={"NOMAD_ADDR": f"http://{machines.http[number - 1]}"}).stdout


def leader(machines: Machines, number: int) -> Any:
    return machines.asked(number, "/v1/status/leader")


def test_initial_servers_in_different_regions_do_not_bootstrap(tmp_path: Path) -> None:
    """With Raft protocol 2, the lists contain all initial servers, so discovery isn't needed to find them."""
    machines = Machines(tmp_path, 2)
    both = {"enabled": True, "bootstrap_expect": 2, "retry_join": machines.rpc}
    with (
        running(*machines.agent(1, region="oslo", server=both)) as first,
        running(*machines.agent(2, region="rome", server=both)) as second,
    ):
        first.wait_for(CONFLICT)
        second.wait_for("n1 is in region oslo, but this server is in rome")
        wait_until(lambda: CONFLICT in why(machines, 1))
        assert not leader(machines, 1)


def test_member_whose_region_changed_is_isolated(tmp_path: Path) -> None:
    machines = Machines(tmp_path, 3)
    with ExitStack() as stack:
        agents = {
            number: stack.enter_context(running(*machines.agent(number, 1, expect=3, region="oslo")))
            for number in (1, 2, 3)
        }
        wait_until(lambda: len(machines.peers(1)) == 3)
        agents[2].end(signal.SIGTERM)
        moved = stack.enter_context(running(*machines.agent(2, 1, expect=3, region="rome")))
        agents[1].wait_for(CONFLICT)
        moved.wait_for("is in region oslo, but this server is in rome")
        wait_until(lambda: CONFLICT in why(machines, 1))
        wait_until(lambda: leader(machines, 1))
        assert not leader(machines, 2)


def test_peers_json_cannot_merge_two_clusters(tmp_path: Path) -> None:
    machines = Machines(tmp_path, 2)
    for number in (1, 2):
        with running(*machines.agent(number, expect=1), "-cluster-id=same") as agent:
            agent.wait_for("entering leader state")
    ids = [(tmp_path / f"n{number}/server/node-id").read_text() for number in (1, 2)]
    members = [{"id": id, "address": address} for id, address in zip(ids, machines.rpc, strict=True)]
    for number in (1, 2):
        (tmp_path / f"n{number}/server/raft/peers.json").write_text(json.dumps(members))
    with (
        running(*machines.agent(1, expect=1), "-cluster-id=same") as first,
        running(*machines.agent(2, expect=1), "-cluster-id=same"),
    ):
        first.wait_for("recovered separately")
        assert not leader(machines, 1)
