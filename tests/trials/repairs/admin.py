"""An administrator who follows printed steps literally, and fills in their placeholders."""

import json
import os
import re
import shutil
from collections.abc import Callable
from dataclasses import dataclass, field

from raftsim.ops.why.findings import Step
from tests.trials import network
from tests.trials.cluster import Cluster, Server
from tests.trials.products.etcd import EtcdCluster
from tests.trials.products.vault import VaultCluster
from tests.trials.repairs.cases import BACKUP_FILE
from tests.trials.waiting import poll

_RETRY_SECONDS = 20  # For example, etcd rejects membership changes for five seconds after a peer connects.
_COMMAND_SECONDS = 30


class StepFailed(Exception):
    """A printed step is unknown, or its command failed."""


@dataclass
class Admin:
    """`server` is the one to repair, and `healthy` is the one that the CLI points at."""

    cluster: Cluster
    server: Server
    healthy: Server
    transcript: list[str] = field(default_factory=list)

    def follow(self, step: Step) -> None:
        """Do what the step says. One step can ask for several actions."""
        actions: dict[str, Callable[[Step], None]] = {
            r"^(Check|Compare|Run this against)\b": self._inspect,
            r"^Stop ": self._stop,
            r"^Copy |keep a copy": self._copy_data,
            r"^Give the server's user access": self._restore_ownership,
            r"[Mm]ove .* aside": self._move_data_aside,
            r"remove its old member": self._remove_old_member,
            r"^(Remove|Compact|Defragment|Clear) |remove it from|add it as a new member": self._run_command,
            r"join it as a new member": self._join,
            r"^Start the agent|Start it with the settings": self._start,
            r"^Start \S+ (again|with its existing data)": self._start_and_unseal,
            r"^Start an empty server": self._start_and_join,
            r"^Unseal |unseal keys": self._unseal,
            r"peers\.json": self._write_peers_file,
            r"member/snap/db": self._restore_own_database,
            r"^Restore a backup": self._restore_backup,
        }
        matching = [action for pattern, action in actions.items() if re.search(pattern, step.description)]
        if not matching:
            raise StepFailed(f"unknown step {step.description!r}")
        for action in matching:
            action(step)

    # Commands

    def _fill_in(self, command: str, **values: str) -> str:
        values |= {"NAME": self.server.name, "ID": self.server.ids[0]}
        values["LEADER_ADDRESS"] = self.cluster.api_url(self.healthy)
        if isinstance(self.cluster, EtcdCluster):
            values["URL"] = self.cluster.peer_url(self.server)
            values["etcdutl"] = "etcdutl" if shutil.which("etcdutl") else "etcdctl"
            if values["etcdutl"] == "etcdctl":  # the step says to omit these flags for such an old release
                command = command.partition(" --bump-revision")[0]
        return re.sub(r"\w+", lambda word: values.get(word[0], word[0]), command)

    def _run(self, command: str, target: Server, *, output_suffices: bool = False) -> None:
        def succeeds() -> bool:
            result = self.cluster.run(command, target, seconds=_COMMAND_SECONDS)
            self.transcript.append(f"$ {command}\n{(result.stdout + result.stderr)[-1000:]}")
            return result.returncode == 0 or (output_suffices and bool(result.stdout.strip()))

        if not poll(succeeds, _RETRY_SECONDS):
            raise StepFailed(self.transcript[-1])

    def _run_command(self, step: Step) -> None:
        self._run(self._fill_in(step.command), self.healthy)

    def _inspect(self, step: Step) -> None:
        if step.command:  # A status command can exit with an error because of the problem that it shows.
            self._run(self._fill_in(step.command), self.healthy, output_suffices=True)

    # One server

    def _stop(self, _step: Step) -> None:
        self.cluster.stop(self.server)

    def _start(self, _step: Step) -> None:
        self.cluster.start(self.server)

    def _start_and_unseal(self, step: Step) -> None:
        self._start(step)
        self.cluster.unseal(self.server)

    def _copy_data(self, _step: Step) -> None:
        shutil.copytree(self.cluster.data_directory(self.server), self.cluster.directory / "copy")

    def _restore_ownership(self, _step: Step) -> None:
        uid = network.server_uid(self.server.index)
        for path in self.cluster.data_directory(self.server).rglob("*"):
            os.chown(path, uid, uid)

    def _move_data_aside(self, _step: Step) -> None:
        self.cluster.data_directory(self.server).rename(self.cluster.directory / "old")
        self.server.joining, self.server.standalone = True, False

    def _remove_old_member(self, _step: Step) -> None:
        if not poll(lambda: self.cluster.remove_member(self.server.ids[0], self.healthy), _RETRY_SECONDS):
            raise StepFailed("can't remove the old member")

    def _join(self, step: Step) -> None:
        self.cluster.announce(self.server, voter=True)
        self._start(step)

    def _start_and_join(self, step: Step) -> None:
        self.server.awaits_join_command = True
        self._start(step)
        self._run(self._fill_in(step.command), self.server)

    def _unseal(self, step: Step) -> None:
        assert isinstance(self.cluster, VaultCluster)
        # The key stands in for the response to the prompt.
        self._run(f"{step.command} {self.cluster.unseal_key}", self.server)

    # The whole cluster

    def _write_peers_file(self, step: Step) -> None:
        survivor = self.healthy
        self.cluster.stop(survivor)
        (relative_path,) = re.findall(r"DATA/(\S*peers\.json)", step.description)
        path = self.cluster.data_directory(survivor) / relative_path
        path.write_text(json.dumps([{"id": survivor.ids[0], "address": f"{survivor.ip}:{self.cluster.raft_port}"}]))
        self.cluster.start(survivor)
        if "unseal" in step.description:
            self.cluster.unseal(survivor)

    def _restore_own_database(self, step: Step) -> None:
        (command,) = re.findall(r"`(.*?)`", step.description)
        self.server = self.healthy
        self._restore(step, command, "old/member/snap/db")

    def _restore_backup(self, step: Step) -> None:
        self._restore(step, step.command, BACKUP_FILE)

    def _restore(self, step: Step, command: str, file: str) -> None:
        self._stop(step)
        self._move_data_aside(step)
        self._run(self._fill_in(command, FILE=file, NEW=str(self.cluster.data_directory(self.server))), self.server)
        self._restore_ownership(step)
        self._start(step)
