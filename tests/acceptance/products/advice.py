"""The advice of `why`, `explain` and the runbook, followed on real servers, and the requests that reach these."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from raftsim.ops.logs.diagnosis.advice import printable_repairs
from raftsim.ops.plan.runbook import RunbookStep, runbook_steps
from raftsim.products.registry import PRODUCTS as FACTS
from tests.acceptance.products.plans import forecast, foretold
from tests.acceptance.products.states import Row, raftsim, roles
from tests.cli.real_etcd import Etcd
from tests.cli.real_products import PRODUCTS, Consul, Servers, Vault, wait_until
from tests.ops.plan.plans import plan
from tests.polling import TimedOut

# etcd's gateway only accepts POST.
READING_CALLS = {"/v3/cluster/member/list", "/v3/maintenance/status", "/v3/kv/range"}
READING_BODIES = {"{}", r"{\"key\": \"aGVhbHRo\", \"count_only\": true}"}  # as strace prints them


def _happens(condition: Callable[[], object], within_s: float = 120) -> bool:
    try:
        wait_until(condition, within_s=within_s)
    except TimedOut:
        return False
    return True


def _said(pattern: str, ask: Callable[[], str]) -> str:
    """The first answer with this pattern."""
    answers: list[str] = []
    assert _happens(lambda: answers.append(ask()) or re.search(pattern, answers[-1])), answers[-1]
    return answers[-1]


def _runbook(product: str, do: str) -> list[RunbookStep]:
    """Return the runbook for a cluster of n1, n2, and n3, without its initial check."""
    nodes = [{"id": name, "product_name": name} for name in ("n1", "n2", "n3")]
    head = {"name": "x", "cluster": {"product": product, "raft_protocol": 3, "nodes": nodes}}
    return runbook_steps(plan(head, do))[1:]


def _explain_commands(product: str, cause: str) -> list[str]:
    return [step.command for step in printable_repairs(product)[cause] if step.command]


def _described(steps: list[RunbookStep]) -> str:
    return "; ".join(step.command or step.description for step in steps)


def _recover(servers: Servers, words: str, *names: str) -> bool:
    """Follow the words on these stopped servers; whether they take writes then, and still have the earlier one."""
    ((file,), (id_file,)) = (re.findall(pattern, words) for pattern in (r"DATA/(\S*peers\.json)", r"(\S*node[-_]id)"))

    def id_of(name: str) -> str:
        return name if id_file == "node_id" else (servers.folder / name / id_file.removeprefix("DATA/")).read_text()

    peers = [{"id": id_of(name), "address": servers.raft_address(name)} for name in names]
    for name in names:
        (servers.folder / name / file).write_text(json.dumps(peers))
        servers.start(name)
    for name in names if "unseal" in words else ():
        assert isinstance(servers, Vault)
        servers.unseal(name)
    kept = _happens(lambda: servers.request(names[0], servers.a_write[0], None, "GET", 5)[0] == 200)
    return (
        kept
        and servers.writes()
        and {one["Address"] for one in servers.members(names[0])} == {*map(servers.raft_address, names)}
    )


def lost_majority(folder: Path, product: str) -> Iterator[Row]:
    with PRODUCTS[product](folder) as servers:
        _, _, left = roles(servers)
        servers.signal(signal.SIGKILL, *(servers.processes.keys() - {left}))
        words = FACTS[product].restore  # without a leader Vault tells no members, so only `explain` has these words
        _said(
            "^Unknown" if product == "vault" else re.escape(words),
            lambda: raftsim("why", env=servers.environment(left)),
        )
        look = subprocess.run(
            FACTS[product].status_command.split(), env=servers.environment(left), capture_output=True, check=False
        )
        right = re.search(b"Sealed +false" if product == "vault" else f"{left}.* alive".encode(), look.stdout)
        yield Row("a look without a leader", f"exit code {look.returncode}", FACTS[product].status_command, bool(right))
        servers.signal(signal.SIGTERM, left)
        yield Row("two of 3 are lost", "writes continue, the data is kept", words, _recover(servers, words, left))
        servers.count = servers.count if product != "vault" else 1  # Vault without retry_join
        servers.take({"join": {"ids": ["n4"]}})
        yield Row("a new server after that", "it joins", "add n4", bool(servers.member("n4", left)))


def all_moved(folder: Path, product: str) -> Iterator[Row]:
    """The cause `changed-address`."""
    with PRODUCTS[product](folder) as servers:
        servers.signal(signal.SIGKILL, *servers.processes)
        servers.hosts.update(dict.fromkeys(servers.numbers, "127.0.0.2"))
        words = FACTS[product].restore
        yield Row(
            "all addresses changed",
            "writes continue, the data is kept",
            words,
            _recover(servers, words, *servers.numbers),
        )


def readdress(folder: Path, product: str) -> Iterator[Row]:
    with PRODUCTS[product](folder) as servers:
        leader, follower, _ = roles(servers)
        for role, name in (("a follower", follower), ("the leader", leader)):
            steps, began = _runbook(product, f"readdress {name}"), time.monotonic()
            for step in steps:
                if step.action == "readdress":
                    servers.hosts[name] = "127.0.0.2"
                if step.action != "verify":
                    text = f"`{step.command}`" if step.command else step.description
                    servers.follow(f"on {name}: {text}", name, name)
            moved = {"Address": servers.raft_address(name), "Voter": True}
            right = _happens(lambda name=name, moved=moved: moved.items() <= servers.member(name, name).items())
            servers.type(steps[-1].command, name)
            real = f"it votes at the new address after {time.monotonic() - began:.0f} s"
            yield Row(f"readdress {role}", real, _described(steps), right and servers.writes())


def readdress_without_a_majority(folder: Path, product: str) -> Iterator[Row]:
    with PRODUCTS[product](folder) as servers:
        raftsim(
            "twin",
            f"-out={folder / 'twin.yaml'}",
            servers.address_option(*servers.processes),
            env=servers.environment("n1"),
        )
        _, moved, down = roles(servers)
        servers.signal(signal.SIGTERM, down, moved)
        servers.hosts[moved] = "127.0.0.2"
        servers.start(moved)
        # Consul's gossip can end the outage after about a minute, by accepting the new address. The limit has to
        # stay below that, and above the 27 s that plan allows for an ordinary failover.
        outage_s = 35 if product == "consul" else 120
        real = "writes continue" if servers.writes(outage_s) else "writes stop at step 2"
    said = foretold(forecast(folder, f"stop {down}; readdress {moved}"))
    yield Row("stop a follower, readdress the other", real, said, said == real)


def protocol_2(folder: Path) -> Iterator[Row]:
    """The id of a server is its address. Nomad 1.11 no longer has this protocol."""
    with Consul(folder, raft_protocol=2, autopilot={"cleanup_dead_servers": False}) as servers:
        leader, other, dead = roles(servers)
        servers.signal(signal.SIGKILL, dead)
        said = _said("permanently lost", lambda: raftsim("why", env=servers.environment(other)))
        servers.type(command := _command(said, "consul operator raft remove-peer"), other)
        yield Row("a dead server in protocol 2", "it is removed", command, len(servers.members(leader)) == 2)


def vault_init(folder: Path) -> Iterator[Row]:
    """The cause `not-initialized`, and the answer of `why` at such a server."""

    class Typed(Vault):
        def prepare(self) -> None:
            wait_until(lambda: self.ask("n1", "/v1/sys/init"))

    with Typed(folder, 1) as servers:
        init = "vault operator init"
        printed = servers.type(init, "n1")
        keys, (servers.token,) = re.findall(r"Unseal Key \d: (\S+)", printed), re.findall(r"Root Token: (\S+)", printed)
        for key in keys[:3]:
            servers.type(f"vault operator unseal -- {key}", "n1")
        yield Row("not initialized", "it takes writes", init, servers.writes())
        servers.start("n2")
        join = _command(_said("Join ", lambda: raftsim("why", env=servers.environment("n2"))), "vault operator")
        servers.type(join.replace("LEADER_ADDRESS", servers.address("n1")), "n1")
        _said("is sealed", lambda: raftsim("why", env=servers.environment("n2")))
        for key in keys[:3]:
            servers.type(f"vault operator unseal -- {key}", "n2")
        yield Row("a new server, asked at it", "it joins", join, _happens(lambda: servers.member("n2", "n1")))


def _shell(cluster: Etcd, command: str, name: str) -> str:
    """The output of a command that asks this member, repeated while it fails."""
    env, end = {**os.environ, "ETCDCTL_ENDPOINTS": cluster.clients[name]}, time.monotonic() + 40
    while True:
        done = subprocess.run(
            ["bash", "-c", command], env=env, cwd=cluster.folder, capture_output=True, text=True, check=False
        )
        if not done.returncode:
            return done.stdout + done.stderr
        assert time.monotonic() < end, f"{command}: {done.stderr[-300:]}"
        time.sleep(1)


def _command(output: str, start: str) -> str:
    """Return the printed command that starts with `start`."""
    return next(line.strip() for line in output.splitlines() if line.strip().startswith(start))


def _etcd_says(pattern: str, cluster: Etcd, name: str) -> str:
    return _said(pattern, lambda: raftsim("why", f"-address={cluster.clients[name]}"))


@contextmanager
def _etcd(folder: Path, **options: str) -> Iterator[Etcd]:
    cluster = Etcd(folder, 3, None, **options)
    try:
        cluster.leader = cluster.await_leader()
        yield cluster
    finally:
        cluster.stop()


def etcd_lost_majority(folder: Path) -> Iterator[Row]:
    with _etcd(folder) as cluster:
        _shell(cluster, "etcdctl put key kept", "e3")
        cluster.kill("e1", "e2")
        look = FACTS["etcd"].status_command  # it fails because of the dead members, but prints the others
        yield Row(
            "a look without a leader",
            "it lists e3",
            look,
            cluster.clients["e3"] in _shell(cluster, f"{look} 2>/dev/null; true", "e3"),
        )
        words = _etcd_says("disks are lost", cluster, "e3").partition("the latest writes, ")[2].splitlines()[0]
        (restore,) = re.findall("`(.*?)`", words)
        cluster.kill("e3")
        (folder / "e3").rename(folder / "old")
        program = "etcdutl" if shutil.which("etcdutl") else "etcdctl"
        if program == "etcdctl":  # the advice says to omit these flags for such an old release
            restore = restore.partition(" --bump-revision")[0]
        values = {
            "etcdutl": program,
            "FILE": "old/member/snap/db",
            "NEW": "e3",
            "NAME": "e3",
            "URL": cluster.peers["e3"],
        }
        for placeholder, value in values.items():
            restore = restore.replace(placeholder, value)
        _shell(cluster, restore, "e3")
        cluster.start("e3")
        yield Row("two of 3 are lost", "the data is kept", words, "kept" in _shell(cluster, "etcdctl get key", "e3"))
        cluster.peers = {"e3": cluster.peers["e3"]}
        _shell(cluster, f"etcdctl member add e4 --learner --peer-urls={cluster.new_member('e4')}", "e3")
        cluster.start("e4")
        _shell(cluster, promote := _command(_etcd_says("promote", cluster, "e3"), "etcdctl member promote"), "e3")
        _shell(cluster, "etcdctl put other new", "e4")
        yield Row(
            "the new member's data", "it has the old key", words, "kept" in _shell(cluster, "etcdctl get key", "e4")
        )
        yield Row("a new member after that", "it votes", promote, bool(_etcd_says("2/2 servers up", cluster, "e3")))


def etcd_members(folder: Path) -> Iterator[Row]:
    facts = FACTS["etcd"]
    with _etcd(folder) as cluster:
        follower, other = cluster.peers.keys() - {cluster.leader}
        for role, name in (("a follower", follower), ("the leader", cluster.leader)):
            steps = _runbook("etcd", "readdress n1")
            (update,) = (step.command for step in steps if step.action == "command")
            url = cluster.new_member(name)
            cluster.processes[name].terminate()
            cluster.processes[name].wait()
            _shell(cluster, update.replace("n1", name).replace("URL", url), other)
            cluster.start(name)
            _shell(cluster, steps[-1].command, other)
            healthy = _shell(cluster, "etcdctl endpoint health --cluster", other).count(" is healthy")
            right = healthy == 3 and url in _shell(cluster, facts.members, other)
            yield Row(f"readdress {role}", f"{healthy} healthy", _described(steps), right)
        for command in (
            facts.status_command,
            *(_explain_commands("etcd", cause)[0] for cause in ("inconsistent", "other-cluster")),
        ):
            output = _shell(cluster, command.replace("REVISION", "1"), other)
            yield Row("a look", "it answers", command, cluster.clients[other] in output)
        cluster.kill(follower)
        _shell(
            cluster, remove := _command(_etcd_says("permanently lost", cluster, other), "etcdctl member remove"), other
        )
        yield Row("a dead member", "it is removed", remove, bool(_etcd_says("2/2 servers up", cluster, other)))


def etcd_quota(folder: Path) -> Iterator[Row]:
    with _etcd(folder, quota_backend_bytes="1000000") as cluster:
        wait_until(
            lambda: "OK" not in cluster.ctl("put", "key", "x" * 100_000, check=False) and cluster.ctl("alarm", "list")
        )
        look = _command(_etcd_says("NOSPACE", cluster, "e1"), "etcdctl alarm list")
        yield Row("the quota is used up", "it lists the alarm", look, "NOSPACE" in _shell(cluster, look, "e1"))
        compact, defrag, disarm = commands = _explain_commands("etcd", "quota")[:3]
        words = "; ".join(commands)
        _shell(cluster, compact, "e1")
        for name in cluster.peers:
            _shell(cluster, defrag, name)
        _shell(cluster, disarm, "e1")
        _shell(cluster, "etcdctl put key value", "e1")
        yield Row("the advice for it", "writes continue", words, bool(_etcd_says("^Healthy", cluster, "e1")))


def _sent(folder: Path, state: str, env: Mapping[str, str] | None, *words: str) -> Row:
    """All bytes that `why` and `twin` write to any TCP or UDP socket. A proxy would miss those for other members."""
    record, sent = folder / "sent", set()
    trace = [
        "strace",
        "-f",
        "--seccomp-bpf",
        "-yy",
        "-s200",
        "-etrace=write,writev,sendto,sendmsg,sendmmsg",
        f"-o{record}",
    ]
    for command in ("why", "twin"):
        program = [str(Path(sys.executable).with_name("raftsim")), command, *words]
        subprocess.run([*trace, *program], env=env, capture_output=True, check=False)
        calls = re.findall(r"\(\d+<(?:TCP|UDP|socket).*?\]>, (.*)", record.read_text())
        assert calls, command
        sent |= {re.sub(r'^"|( HTTP/1\.1|", \d+).*', "", call) for call in calls}
    reading = {*READING_BODIES, *(f"POST {path}" for path in READING_CALLS)}
    return Row(
        f"requests: {state}",
        ", ".join(sorted(sent)),
        "they only read",
        all(one.startswith("GET /") or one in reading for one in sent),
    )


def requests(folder: Path, product: str) -> Iterator[Row]:
    if product == "etcd":
        with _etcd(folder) as cluster:
            yield _sent(folder, "healthy", None, f"-address={cluster.clients['e3']}")
            cluster.kill("e1", "e2")
            yield _sent(folder, "two of 3 killed", None, f"-address={cluster.clients['e3']}")
        return
    with PRODUCTS[product](folder) as servers:
        *others, asked = roles(servers)
        yield _sent(folder, "healthy", servers.environment(asked))
        servers.signal(signal.SIGKILL, *others)
        yield _sent(folder, "two of 3 killed", servers.environment(asked))
