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
from raftsim.ops.recovery.questions import (
    LOG_COLUMNS,
    Question,
    abandon_question,
    compare_logs,
    loss_question,
    wipe_question,
)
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
        if self._has_shown_loss:
            announce("A log changed before the servers stopped. If you cancel now, they stay stopped")
        self._has_shown_loss = True
        logs = compare_logs(self._cluster.nodes, plan, disks)
        announce(f"{logs.title}. Compare the logs")
        print(fitted_table(logs.rows, headings=[list(LOG_COLUMNS)], empty="-"))
        for error in logs.errors:
            show(error)
        self._confirm(loss_question(plan))

    def confirm_abandon(self, plan: RecoveryPlan) -> None:
        self._confirm(abandon_question(plan))

    def confirm_wipe(self, names: Sequence[str]) -> None:
        self._confirm(wipe_question(names))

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

    def _confirm(self, question: Question) -> None:
        announce(question.warning, style=Style.WARNING)
        for consequence in question.consequences:
            show(consequence)
        if not self._asks:
            return
        if not is_terminal(sys.stdin):
            command = cluster_command(self._cluster.directory, "recover", "-yes")
            raise Failure(f"This step needs your confirmation. To accept the loss, run '{command}'")
        print(f"{question.prompt} [y/N] ", end="", file=sys.stderr, flush=True)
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
