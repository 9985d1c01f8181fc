"""An operator of simulated hosts, who does only what `raftsim why` prints.

Commands run through the real CLI. A step without a command is read from its text, and unknown text fails the test.
The operator knows which servers should exist, checks each condition truthfully, and accepts any announced loss.
"""

import json
import re
from collections.abc import Iterator
from contextlib import contextmanager

from raftsim.agent_sim.disk import SERVER_DIR
from raftsim.bughunt.agent_swarm import exits
from raftsim.bughunt.agent_swarm.stored_logs import logs_by_history
from raftsim.bughunt.plans.run_plan import RunPlan
from raftsim.cli.printing.why_output import format_diagnosis
from raftsim.faults.kinds.disks import DiskFault
from raftsim.faults.kinds.processes import Pause
from raftsim.ops.why.report import diagnosis_json
from raftsim.server.membership_planner import REQUESTED
from tests.ops.why.following import simulated_cli
from tests.ops.why.following.frozen_storm import FrozenStorm
from tests.ops.why.following.losses import Losses
from tests.ops.why.following.rounds import Document, Outcome, StepFailed, follow_advice, history_to_keep

_SETTLE_S = 35  # longer than the default retry interval
_SERVER = re.compile(r"\bn\d+\b|\b10\.\d+\.\d+\.\d+")


def follow_in_simulation(plan: RunPlan) -> Outcome:
    with _broken_site(plan) as site:
        return follow_advice(site)


def stays_broken(plan: RunPlan) -> bool:
    """Return whether the same state needs a repair at all, because many clusters heal without one."""
    with _broken_site(plan) as site:
        return bool(site.settle())


@contextmanager
def _broken_site(plan: RunPlan) -> Iterator[SimulatedSite]:
    storm = FrozenStorm(plan)
    with storm.world, simulated_cli.connected(storm.world, storm.oracle.token):
        storm.break_cluster()
        site = SimulatedSite(storm)
        try:
            yield site
        except Exception as error:
            error.add_note("\n\n".join(site.transcript))
            raise


class SimulatedSite:
    def __init__(self, storm: FrozenStorm) -> None:
        self.transcript: list[str] = []
        self._storm, self._world, self._deployment = storm, storm.world, storm.deployment
        self._losses = Losses(storm.oracle.truth)
        self._losses.remember(self._deployment.members)
        self._started: set[str] = set()  # or found running, in this round
        self._removed: set[str] = set()  # on request, before this round
        self._known = set(self._inventory())  # including the servers that a step has mentioned
        self._added: set[str] = set()  # by a step, so they must end up as voters
        self._printed: list[str] = []
        self._problem = "not checked yet"

    def _inventory(self) -> list[str]:
        """A retired or removed server counts until it's shut down."""
        return sorted({*self._deployment.members} - self._removed | {*self._deployment.running})

    def why(self) -> Document:
        inventory = self._inventory()
        addresses = [self._world.url(name) for name in inventory]
        diagnosis = simulated_cli.diagnose(addresses)
        if keep := history_to_keep(diagnosis_json(diagnosis, "", "")):
            diagnosis = simulated_cli.diagnose(addresses, keep)
        self.transcript.append(format_diagnosis(diagnosis))
        self._printed = [line.strip() for line in self.transcript[-1].splitlines()]
        self._started, self._removed = set(), self._removed.difference(inventory) | self._removed_on_request()
        return diagnosis_json(diagnosis, "", "")

    # Reading a step

    def follow(self, step: Document) -> None:
        description, command, condition = step["Description"], step["Command"], step["Condition"]
        assert not command or command in self._printed, f"this command is only in the JSON: {command}"
        if condition and not self._holds(condition, command):
            return
        self.transcript.append(f"> {description}")
        self._losses.announce(condition)
        for pattern, action in self._manual_steps(step).items():
            if match := re.match(pattern, description):
                action(*match.groups())
                break
        else:
            assert command, f"the operator doesn't understand: {description}"
            self._run(command)
            self._added.update(re.findall(r"Add (\w+) to the cluster", description))
        self._world.run(0.5)  # Nobody types instantly.

    def _manual_steps(self, step):
        return {
            r"Start (.*) with its existing data": self._start,
            r"Check that (.*) is running and that its network works": self._check_host,
            r"Resume or restart (.*)'s process": self._resume,
            r"Check the network(.*)": self._check_network,
            r"(Check .*disk.*|Use a faster disk.*|If this continues.*)": self._check_hardware,
            r"Stop (n\d.*), so that the separate history": self._stop,
            r"Stop (n\d.*), and move (?:its|their) data": self._move_data_aside,
            r"Restart (.*) with (\S+) in retry_join, and without": self._restart_to_join,
            r"Move that server's data directory aside, and start it with (\S+) in retry_join": self._replace_data,
            r"Stop every server, write (\S+) to server/raft/peers.json in (\w+)'s": lambda content, name: self._recover(
                name, content, step["Condition"]
            ),
            r"Recover from (\w+) with peers.json": lambda name: self._follow_guide(name, step["Condition"]),
            r"Stop every server, and move the data directories aside": self._bootstrap,
            r"Correct (\w+)'s advertise.rpc, and start it with (\S+) in retry_join": self._correct_address,
            r"Wait until": lambda: self._repeat(step["Command"]),
            # These steps don't say what to do, so they can't repair anything.
            r"Wait for|Check again|Fix the reason|An election may|Check the state|To restore quorum": lambda: None,
        }

    def _servers_in(self, text: str) -> list[str]:
        names = (
            word if word[0] == "n" else simulated_cli.server_at(self._world, word) for word in _SERVER.findall(text)
        )
        return list(dict.fromkeys(filter(None, names)))

    def _holds(self, condition: str, command: str) -> bool:
        if condition.endswith("should be a member"):
            return not set(self._servers_in(condition)).isdisjoint(self._deployment.members)
        if condition.endswith("is permanently lost"):
            is_running = command.rpartition("=")[2] in map(self._deployment.id_of, self._world.names)
            # A name with an ID in parentheses is an old identity of a server that runs under a new one.
            return not is_running and ("(" in condition or self._started.isdisjoint(self._servers_in(condition)))
        if match := re.match(r"(\S+) is the wrong address for (\w+)", condition):
            return match[1] != self._world.rpc_address(match[2])
        if "exits because its data" in condition:
            assert "accept losing" in condition
            return bool(self._losses.unusable)
        if match := re.match(r"you can't bring back (.*) with its data", condition):
            return set(self._servers_in(match[1])).isdisjoint(self._started)
        if condition.startswith("the servers still don't form a cluster"):
            self._world.run_until(self._world.leader, _SETTLE_S)
            return not any(logs[0].has_had_leader for logs in logs_by_history(self._world, sorted(self._known)))
        assert re.search(r"accept losing|accept starting|you want to keep|you've recovered", condition), (
            f"unknown condition: {condition}"
        )
        return True

    # Carrying it out

    def _run(self, command: str) -> None:
        if "server join" in command:
            joined = self._servers_in(command.rpartition(" ")[2])
            assert self._removed.isdisjoint(joined) or self._world.leader() is None, f"this undoes a removal: {command}"
        if error := self._try(command):
            raise StepFailed(error)

    def _try(self, command: str) -> str:
        error = simulated_cli.run(command)
        if "403" in error:  # The storm may have kept the operator from creating the token.
            address = re.search(r"-address=\S+", command)[0]
            simulated_cli.run(f"raftsim acl bootstrap {address} -", self._storm.oracle.token)
            return simulated_cli.run(command)
        return error

    def _repeat(self, command: str) -> None:
        deadline = self._world.now + _SETTLE_S
        while error := self._try(command):
            if self._world.now > deadline:
                raise StepFailed(error)
            self._world.run(1)

    def _start(self, text: str) -> None:
        for name in self._servers_in(text):
            self._known.add(name)
            if self._world.is_up(name):
                self._started.add(name)
                continue
            host = self._world.servers[name]
            for _ in range(2):
                if exits.is_explained(host.halted, self._deployment.disk_errors[name]):  # Its log blames the disk.
                    self._world.faults.clear(self._world.faults.of(DiskFault, name))
                self._launch(name)
                self._world.run(0.25)
            if exits.is_explained(host.halted, exits.OLD_DISK):
                self._losses.unusable.add(name)
            else:
                self._started.add(name)

    def _launch(self, name: str) -> None:
        """Keep the server's configuration. The swarm's own start would correct its join settings."""
        if not self._is_set_up(name):
            self._deployment.start(name)
            self._deployment.enabled.clear()
        elif not self._world.is_up(name):
            if exits.is_explained(self._world.servers[name].halted, exits.JOIN_FAILED):  # Its log blames the limit.
                self._world.configure(name, _without_join_limit(self._world.settings(name)))
            self._world.restart(name)

    def _is_set_up(self, name: str) -> bool:
        """The storm can end before a new server has its settings, or before a moved one has its new address in them."""
        if not self._world.output(name):
            return False
        listed = self._world.settings(name).get("raftsim.servers") or ()
        return all(server["address"] == self._world.rpc_address(name) for server in listed if server["name"] == name)

    def _check_host(self, text: str) -> None:
        self._check_network(text)
        self._start(text)

    def _check_network(self, text: str) -> None:
        self._storm.repair_network(self._inventory() if "between the servers" in text else self._servers_in(text))

    def _resume(self, text: str) -> None:
        for name in self._servers_in(text):
            self._world.faults.clear(self._world.faults.of(Pause, name))

    def _check_hardware(self, text: str) -> None:
        for name in self._servers_in(text):
            self._world.faults.clear(self._world.faults.of(DiskFault, name))
        if re.search("network|link", text):
            self._check_network(text)

    def _stop(self, text: str) -> None:
        for name in self._servers_in(text):
            self._world.servers[name].kill()

    def _move_data_aside(self, text: str) -> None:
        for name in self._servers_in(text):
            self._deployment.take_disk(name)
            self._losses.unusable.discard(name)
        self._losses.check()

    def _restart_to_join(self, text: str, address: str) -> None:
        for name in self._servers_in(text):
            self._reconfigure(name, [address], expect=0)

    def _correct_address(self, name: str, contact: str) -> None:
        self._world.configure(name, {"advertise.rpc": self._world.rpc_address(name)})
        self._restart_to_join(name, contact)

    def _reconfigure(self, name: str, addresses: list[str], expect: int) -> None:
        self._deployment.set_join_list(name, addresses)
        self._deployment.overrides[name] |= {"raftsim.servers": None, "server.bootstrap_expect": expect}
        self._world.crash(name)
        self._world.configure(name, self._deployment.overrides[name])
        self._start(name)

    def _replace_data(self, address: str) -> None:
        for name in sorted(self._losses.unusable):
            self._losses.give_up([name], kept=self._servers_in(address)[0])
            self._move_data_aside(name)
            self._restart_to_join(name, address)

    def _recover(self, survivor: str, content: str, condition: str) -> None:
        self._losses.check_recovery(survivor, condition, self._known)
        for name in self._deployment.running:
            self._world.servers[name].kill()
        try:
            self._world.disk(survivor).files.write(SERVER_DIR / "raft" / "peers.json", content.encode())
        except OSError as error:
            raise StepFailed(f"can't write peers.json on {survivor}: {error}") from error
        self._start(survivor)

    def _follow_guide(self, survivor: str, condition: str) -> None:
        """Follow docs/how-to/recover-from-quorum-loss.md."""
        id, address = self._deployment.id_of(survivor), self._world.rpc_address(survivor)
        others = " ".join(name for name in self._deployment.members if name != survivor)
        self._recover(survivor, json.dumps([address if id == address else {"id": id, "address": address}]), condition)
        self._move_data_aside(others)
        self._restart_to_join(others, address)

    def _bootstrap(self) -> None:
        names = self._inventory()
        self._move_data_aside(" ".join(names))
        for name in names:
            self._reconfigure(name, list(map(self._world.rpc_address, names)), expect=len(names))

    # Judging the result

    def _removed_on_request(self) -> set[str]:
        truth = self._storm.oracle.truth
        removed = set()
        for name, run in truth.running.items():
            config, id = run.ledger.latest.config, run.identity.server_id
            if id not in config.members() and (removal := config.removal(id)) and removal.cause == REQUESTED:
                removed.add(name)
        return removed

    def settle(self) -> str:
        deadline = self._world.now + _SETTLE_S
        while (problem := self._find_problem()) and self._world.now < deadline:
            self._world.run(2)
        self._problem = problem
        return problem

    def _find_problem(self) -> str:
        world = self._world
        leader = world.leader()
        if leader is None or world.is_paused(leader):
            return "there's no leader"
        ledger = self._storm.oracle.truth.running[leader].ledger
        config = ledger.latest.config
        hosts = {self._deployment.id_of(name): name for name in self._deployment.running}
        if missing := sorted(set(config.members()) - hosts.keys()):
            return f"the member {missing[0]} isn't running"
        excused = {*config.members(), *(removal.id for removal in config.removed if removal.cause == REQUESTED)}
        for name in self._deployment.members:
            if self._deployment.id_of(name) not in excused and name not in self._removed:
                return f"{name} isn't a member"
        if error := self._try(f"raftsim var put -address={world.url(leader)} -force -out=none probe at={world.now}"):
            return error
        index = ledger.latest.index
        world.run(0.2 + self._deployment.setup.slack_s / 10)
        logs = {log.name: log for logs in logs_by_history(world, hosts.values()) for log in logs}
        for id in config.members():
            log = logs.get(hosts[id])
            if log is None or log.identity.known_history.id != ledger.history_id or log.end[1] < index:
                return f"{hosts[id]} doesn't have the latest write"
            if hosts[id] in self._added and id not in config.voters:
                return f"{hosts[id]} was added, but isn't a voter"
            if id in config.returning or (id in config.voters and not log.has_vote_in(config)):
                return f"{hosts[id]} has lost its vote"
        return ""

    def check_writes(self) -> None:
        self._losses.check()
        if not self._problem and (leader := self._world.leader()):
            self._losses.check_served_by(leader)


def _without_join_limit(settings: Document) -> Document:
    start, retry, limit = (f"server.server_join.{key}" for key in ("start_join", "retry_join", "retry_max"))
    return {retry: settings.get(retry) or settings.get(start), start: None, limit: None}
