"""Applies a swarm plan to a local cluster, and repairs it with nothing but the printed commands.

A local cluster has fewer faults than a simulated one, so each action becomes the closest command, or is skipped.
After the plan, the operator may also make a mistake that only a local cluster's diagnosis can see.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from random import Random

from raftsim.agent.process import DEAD, RUNNING, poll_until
from raftsim.bughunt.agent_swarm.cluster_setup import Setup
from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.local_cluster.cluster import LocalCluster, leader_of
from raftsim.local_cluster.cluster_status import Membership
from raftsim.local_cluster.disks import read_disks
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.stored_logs import can_elect
from tests.cli.terminal import Ended, run
from tests.ops.why.following.rounds import Document, StepFailed, history_to_keep

_SETTLE_S = 30
_SELF_HEALING_S = 8
_VERBS = {
    **dict.fromkeys(("crash", "power_off", "cut_power", "interrupt_file"), "kill"),
    **dict.fromkeys(("move", "reuse_address"), "readdress"),
    "reject_connections": "isolate",
    "pause": "pause",
    "stop": "stop",
    "wipe": "wipe",
}
# One of these `raftsim cluster` commands stands for each action. {} is a list of servers.
_FAULTS = {
    "cut": ["partition {}"],
    "partition": ["partition {}", "partition bridge {}", "partition ring {}"],
    "cut_link": ["link {} -cut", "link all {} -cut", "link {} -clog=10m"],
    "drop_messages": ["link {} -loss=100%", "link {} -both -delay=3s", "link all {} -bandwidth=1kbit"],
    "stall_disk": ["node disk {} -stall=forever", "node disk {} -slow=10000", "node slow {} -apply=1s"],
    "fail_disk": ["node disk {} -fail=write", "node disk {} -fail=sync", "node disk {} -read-only"],
    "fill_disk": ["node disk {} -fill=0"],
}


def break_local_cluster(plan: RunPlan, site: LiveSite) -> bool:
    """Return whether the cluster needs a repair, judging without `why`."""
    setup = Setup(**plan.setup)
    site.start(setup.servers, setup.raft_protocol)
    for step in plan.steps:
        site.apply(
            step, plan.random_for(step), ends=step.at_s + step.arguments.get("for_s", plan.storm_s) < plan.storm_s
        )
    rng = Random(plan.seed)
    names = list(site.cluster.nodes)
    if rng.random() < 0.3:
        site.add_mistyped_peer()
    if rng.random() < 0.3:
        site.delete_data(*rng.sample(names, rng.randint(1, len(names))))
    return bool(site.settle(_SELF_HEALING_S))


class LiveSite:
    """NOMAD_ADDR stays at n1, whatever happens to that server."""

    def __init__(self, home: Path) -> None:
        self.transcript: list[str] = []
        self.variables = {"RAFTSIM_HOME": os.fspath(home)}
        self._directory = home / "clusters" / "default"
        self._writes: dict[str, int] = {}  # the index of each acknowledged write, by path
        self._removed: set[str] = set()

    @property
    def cluster(self) -> LocalCluster:
        return LocalCluster.open(self._directory)

    def raftsim(self, arguments: str) -> Ended:
        ended = run(*shlex.split(arguments), **self.variables)
        self.transcript.append(f"$ raftsim {arguments}\n{ended.err}".strip())
        return ended

    # Breaking the cluster

    def start(self, servers: int = 3, raft_protocol: int = 2) -> None:
        ended = self.raftsim(f"cluster start -nodes={servers} -raft-protocol={raft_protocol} -http-port=0 -rpc-port=0")
        assert ended.code == 0, ended.err
        self.variables["NOMAD_ADDR"] = f"http://{self.cluster.plan.nodes[0].http_address}"
        assert not self.settle()

    def node(self, verb: str, *names: str) -> None:
        for name in names:
            erased = self._stored_writes([name]) if verb == "wipe" else {}
            self.raftsim(f"cluster node {verb} {name}")
            if erased:  # No advice can save a write whose last copy was on this disk.
                for path in erased.keys() - self._stored_writes(self.cluster.nodes).keys():
                    del self._writes[path]

    def remove(self, name: str) -> None:
        ended = self._on_leader("operator raft remove-peer", f"-peer-id={self.cluster.nodes[name].plan.id}")
        if ended and ended.code == 0:
            self._removed.add(name)

    def add_mistyped_peer(self) -> None:
        """Add a new server with its HTTP address, which is only accepted while the server is down."""
        if self.raftsim("cluster node add").code == 0:
            added = self.cluster.plan.nodes[-1]
            id_flag = "" if added.id == added.rpc_address else f"-peer-id={added.id}"
            self.node("stop", added.name)
            self._on_leader("operator raft add-peer", f"-peer-address={added.http_address} {id_flag}")
            self.node("restart", added.name)

    def delete_data(self, *names: str) -> None:
        """Delete the data directories of those servers that are running."""
        for node in (self.cluster.nodes[name] for name in names):
            if node.state() != DEAD:
                self.transcript.append(f"$ rm -r {node.plan.data_dir}")
                shutil.rmtree(node.plan.data_dir)

    def recover_alone(self, name: str) -> None:
        """Recover one server with peers.json, and make the mistake of leaving the others as they are."""
        node = self.cluster.nodes[name]
        id, address = node.plan.id, node.plan.rpc_address
        if read_disks([node]).logs:
            peers = [address if id == address else {"id": id, "address": address}]
            (node.raft_dir / "peers.json").write_text(json.dumps(peers))
            self._removed.clear()
            self.node("restart", name)

    def apply(self, step: Step, rng: Random, *, ends: bool) -> None:
        if verb := _VERBS.get(step.action):
            self._write()
            names = self._select(step, rng)
            self.node(verb, *names)
            if ends:
                self.node("restart", *names)
        elif commands := _FAULTS.get(step.action):
            self._write()
            self.raftsim(f"cluster {rng.choice(commands).format(','.join(self._select(step, rng)))}")
            self._write()
            if ends:
                self.raftsim("cluster heal -all")
        elif step.action in ("remove", "remove_wrong_peer", "make_spare"):
            for name in self._select(step, rng):
                if step.arguments.get("how", "running") != "running":
                    self.node("kill", name)
                self.remove(name)
        elif step.action in ("grow", "replace"):
            self.raftsim("cluster node add")
        elif step.action == "recover":  # Only cause the loss, because recovering is up to `why`.
            lost = list(self.cluster.nodes)[step.arguments["survivors"] :]
            self.node("wipe", *lost)
            self.node("restart", *lost)
        elif step.action == "recover_without_wiping":
            self.recover_alone(rng.choice(list(self.cluster.nodes)))

    def _stored_writes(self, names: Iterable[str]) -> dict[str, int]:
        disks = read_disks(self.cluster.nodes[name] for name in names)
        assert not disks.errors
        states = [
            self.raftsim(f"operator raft state {self.cluster.nodes[log.name].plan.data_dir}") for log in disks.logs
        ]
        assert not [state.err for state in states if state.code]
        return {path: index for path, index in self._writes.items() if any(f'"{path}"' in one.out for one in states)}

    def _select(self, step: Step, rng: Random) -> list[str]:
        group = step.arguments.get("servers") or step.arguments["server"]
        if group in ("leader", "follower"):
            with suppress(ClusterError):
                return [self.cluster.select(group).plan.name]
        names = list(self.cluster.nodes)
        size = len(names)
        return rng.sample(
            names, {"minority": (size - 1) // 2, "majority": size // 2 + 1, "all": size, "founders": size}.get(group, 1)
        )

    def _on_leader(self, command: str, arguments: str) -> Ended | None:
        leader = leader_of(self.cluster.status())
        return leader and self.raftsim(f"{command} -address=http://{leader.http_address} {arguments}")

    def _write(self) -> int:
        """Return the write's index in the log, or 0 if it wasn't acknowledged."""
        path = f"write/{len(self.transcript)}"
        ended = self._on_leader("var put", f"-out=json {path} key=value")
        if ended and ended.code == 0:
            index = json.loads(ended.out)["ModifyIndex"]
            offsets = [status.raft["index_offset"] for status in self.cluster.status() if status.raft]
            self._writes[path] = index - max(offset for offset in offsets if offset < index)
        return self._writes.get(path, 0)

    # Repairing it

    def why(self) -> Document:
        document = json.loads(self.raftsim("why -json").out)
        if keep := history_to_keep(document):
            document = json.loads(self.raftsim(f"why -json -keep={keep}").out)
        self.transcript.append(document["Verdict"])
        return document

    def follow(self, step: Document) -> None:
        condition, command = step["Condition"], step["Command"]
        self.transcript.append(f"> {step['Description']} [{condition}]")
        if not command or re.search("is permanently lost|you can't bring back", condition):
            return
        self._accept_loss(condition, command)
        if command.startswith("mv "):
            subprocess.run(shlex.split(command), check=True)
        elif (ended := self.raftsim(command.removeprefix("raftsim "))).code:
            raise StepFailed(f"{command}: {ended.err}")

    def _accept_loss(self, condition: str, command: str) -> None:
        logs = {log.name: log for log in read_disks(self.cluster.nodes.values()).logs}
        if match := re.search(r"writes that (\w+) doesn't have \(its log ends at index (\d+)", condition):
            survivor = logs[match[1]]
            same_history = [log for log in logs.values() if log.history == survivor.history]
            assert not can_elect(same_history), "a needless recovery"
            assert max(log.end for log in same_history) == (survivor.last_term, int(match[2])), "not the newest log"
            self._give_up_after(int(match[2]))
            self._removed.discard(match[1])
        elif "an empty cluster" in condition and self._writes:
            assert not any(log.last_term for log in logs.values()), "a server has data"
            self._writes.clear()
            self._removed.clear()
        elif "that it hasn't applied" in condition:
            self._removed.clear()
        elif match := re.search(r"keep (\w+)'s cluster", condition):
            assert logs[command.rsplit(maxsplit=1)[-1]].history != logs[match[1]].history, "the history isn't separate"
            self._writes = self._stored_writes([match[1]])
            self._removed.clear()

    def _give_up_after(self, last_index: int) -> None:
        self._writes = {path: index for path, index in self._writes.items() if index <= last_index}

    def settle(self, timeout_s: float = _SETTLE_S) -> str:
        if problem := self._lasting_problem(0, timeout_s):
            return problem
        index = self._write()
        return self._lasting_problem(index, timeout_s) if index else "a write failed"

    def _lasting_problem(self, index: int, timeout_s: float) -> str:
        # Don't look again after a success. A wiped server only finds out that it has no vote when it receives the log.
        return "" if poll_until(lambda: not self._find_problem(index), timeout_s, 0.2) else self._find_problem(index)

    def _find_problem(self, index: int) -> str:
        statuses = self.cluster.status()
        leader = leader_of(statuses)
        if leader is None or leader.membership is Membership.UNKNOWN:
            return "there's no leader"
        nodes = self.cluster.nodes
        addresses = {node.plan.rpc_address for node in nodes.values()}
        if any(peer["address"] not in addresses for peer in leader.raft["configuration"]["servers"]):
            return "a peer doesn't exist"
        for status in statuses:
            if not status.membership.is_member:
                if (
                    status.process != DEAD
                    and status.membership is not Membership.REMOVED
                    and status.name not in self._removed
                ):
                    return f"{status.name} isn't a member"
                continue
            assert status.name not in self._removed, f"{status.name}'s removal was undone"
            raft = status.raft
            if status.process != RUNNING or not raft or raft["leader"] != leader.raft["id"]:
                return f"{status.name} doesn't follow the leader"
            if raft["applied_index"] < index or raft["why"]["memory"]:
                return f"{status.name} hasn't caught up"
            if not nodes[status.name].has_data():
                return f"{status.name} has no files"
        return ""

    def check_writes(self) -> None:
        if listing := self._on_leader("var list", "-out=terse"):
            lost = self._writes.keys() - set(listing.out.split())
            assert not lost, f"{sorted(lost)} were lost without notice"
