"""The dialog of `raftsim cluster recover`. It shows each step with the command that does the same by hand."""

import shlex
import sys
from collections.abc import Sequence
from typing import Final

from raftsim.agent.peers_json import BACKUP_PREFIX
from raftsim.agent.process import DEAD
from raftsim.base.errors import Failure
from raftsim.base.phrases import listed
from raftsim.cli.printing.cluster_output import cluster_command, export_line, peer_options
from raftsim.cli.printing.fitted_table import fitted_table
from raftsim.cli.printing.results import announce, command_line
from raftsim.cli.printing.terminal import Style, is_terminal, show
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.disks import Disks
from raftsim.local_cluster.recovery_journal import Journal
from raftsim.ops.recovery.attempt import Recovered
from raftsim.ops.recovery.plan import RecoveryPlan
from raftsim.ops.recovery.steps import Action, Step, peers_path, sole_peer
from raftsim.ops.why.commands import api_command

_TITLES: Final = {
    Action.RESUME: "Resume {}",
    Action.HEAL: "Clear all injected faults",
    Action.START: "Start {}",
    Action.ANNOUNCE: "Tell another member about {}'s new address",
    Action.STOP: "Stop {}",
    Action.CHECK_STOPPED: "Confirm that no process has an old member's data directory or address",
    Action.BACK_UP: "Back up {}",
    Action.WRITE_PEERS: "Write a peers.json that lists only {}",
    Action.APPLY_PEERS: "Start {}, which backs up its data, applies the file, and elects itself",
    Action.WITHDRAW_PEERS: "Stop {} and take back its peers.json, to compare the logs again",
    Action.WIPE: "Wipe {}, whose old data the recovered cluster would reject",
    Action.ADD: "Add {} as a non-voter",
    Action.PROMOTE: "Promote {} once it has caught up",
}
_NODE_VERBS: Final = {
    Action.RESUME: "resume",
    Action.START: "start",
    Action.STOP: "stop",
    Action.APPLY_PEERS: "start",
    Action.WIPE: "wipe",
}


class RecoveryDialog:
    """Implements `ops.recovery.attempt.Operator`."""

    def __init__(self, cluster: LocalCluster, *, asks: bool) -> None:
        self._cluster = cluster
        self._asks = asks
        self._has_shown_loss = False

    def show_step(self, step: Step) -> None:
        announce(_TITLES[step.action].format(step.server), *self._commands(step))

    def show_unfinished(self, journal: Journal) -> None:
        members = listed(list(journal.members))
        announce(f"Continue the interrupted recovery from {journal.survivor}, until the members are {members}")

    def confirm_loss(self, plan: RecoveryPlan, disks: Disks) -> None:
        survivor = plan.survivor
        if self._has_shown_loss:
            announce("A log changed before the servers stopped. If you cancel now, they stay stopped")
        self._has_shown_loss = True
        announce(f"Restarts can't restore the quorum without the data of {listed(plan.lost)}. Compare the logs")
        rows = [_log_row(name, plan, disks) for name in self._cluster.nodes]
        print(fitted_table(rows, headings=[["Name", "Last term", "Last index", "Data"]], empty="-"))
        for name, error in disks.errors.items():
            show(f"{name}: {error}")
        announce("A forced recovery may lose acknowledged writes", style=Style.WARNING)
        show(
            f"It keeps {survivor.name}'s log up to index {survivor.last_index}, including writes that were never "
            f"acknowledged. Any later write that only {listed(plan.lost)} stored is lost, and a lock that it "
            "acquired can get a second holder."
        )
        if plan.outdated:
            show(f"Writes to the earlier history on {listed(plan.outdated)} remain only in the backup.")
        if survivor.id not in survivor.config.voters:
            show(f"{survivor.name} isn't a voter now, but it becomes one.")
        for server in plan.external:
            show(
                f"The member at {server.address} isn't a local server. Its log is unknown, and it won't be added back."
            )
        self._confirm(f"Recover from {survivor.name}?")

    def confirm_abandon(self, plan: RecoveryPlan) -> None:
        old, survivor = listed(plan.outdated), plan.survivor.name
        announce(f"The cluster from before {survivor}'s recovery still has a quorum on {old}", style=Style.WARNING)
        show(f"Clients will no longer see the writes that only the old cluster has. Its data stays on {old}.")
        self._confirm(f"Continue with {survivor}'s cluster, without {old}?")

    def confirm_wipe(self, names: Sequence[str]) -> None:
        message = f"The old cluster has a quorum on {listed(names)} again. Its later writes will only be in the backup"
        announce(message, style=Style.WARNING)
        self._confirm(f"Back up and wipe {listed(names)}?")

    def show_result(self, result: Recovered) -> None:
        cluster, votes = self._cluster, result.quorum.votes
        members = [node for node in cluster.nodes.values() if node.plan.id in votes]
        up = sum(node.state() != DEAD for node in members)
        method = "forced with peers.json" if result.was_forced else "no data was discarded"
        announce(f"Quorum confirmed: leader {result.quorum.leader}, {up}/{len(members)} servers up, {method}")
        if result.was_forced:
            for node in cluster.nodes.values():
                for backup in sorted(node.raft_dir.parent.rglob(f"{BACKUP_PREFIX}*")):
                    print(f"Backup of {node.plan.name}: {backup}")
        print(command_line(export_line(cluster.environment(cluster.entry_point().http_address)), indent=""), flush=True)
        for error in result.start_errors.values():
            show(f"Warning: {error}", stream=sys.stderr)
        for name in result.outdated:
            show(f"Warning: {name} stays down, because its data is from before a forced recovery.", stream=sys.stderr)

    def _confirm(self, question: str) -> None:
        if not self._asks:
            return
        if not is_terminal(sys.stdin):
            command = cluster_command(self._cluster.directory, "recover", "-yes")
            raise Failure(f"This step needs your confirmation. To accept the loss, run '{command}'")
        print(f"{question} [y/N] ", end="", file=sys.stderr, flush=True)
        if sys.stdin.readline().strip().lower() not in ("y", "yes"):
            raise Failure("Canceled before discarding any data")

    def _commands(self, step: Step) -> list[str]:
        directory = self._cluster.directory
        if not step.server:
            return [cluster_command(directory, "heal", "-all")] if step.action is Action.HEAL else []
        node = self._cluster.nodes[step.server]
        peers = shlex.quote(str(peers_path(node)))
        point_shell = f'eval "$({cluster_command(directory, "env")})"'
        match step.action:
            case Action.BACK_UP:
                backup = shlex.quote(str(step.backup))
                return [f"mkdir {backup}", f"cp -RL {shlex.quote(str(node.raft_dir))} {backup}"]
            case Action.WRITE_PEERS:
                return [f"echo {shlex.quote(sole_peer(self._cluster, step.server))} >{peers}"]
            case Action.WITHDRAW_PEERS:
                return [cluster_command(directory, "node stop", step.server), f"rm {peers}"]
            case Action.ANNOUNCE:
                address = self._cluster.environment(node.plan.http_address)["NOMAD_ADDR"]
                return [point_shell, api_command("server join", address, *step.addresses)]
            case Action.ADD:
                return [point_shell, f"raftsim operator raft add-peer {peer_options(node.plan)}"]
            case Action.PROMOTE:
                return [f"raftsim operator raft promote-peer -wait -peer-id={node.plan.id}"]
        return [cluster_command(directory, f"node {_NODE_VERBS[step.action]}", step.server)]


def _log_row(name: str, plan: RecoveryPlan, disks: Disks) -> list[str]:
    log = next((log for log in disks.logs if log.name == name), None)
    if log is None:
        return [name, "", "", "unreadable" if name in disks.errors else "none"]
    if name in plan.outdated:
        verdict = "from an earlier history"
    else:
        verdict = "most up to date" if log.end == plan.survivor.end else "behind"
    return [name, str(log.last_term), str(log.last_index), verdict]
