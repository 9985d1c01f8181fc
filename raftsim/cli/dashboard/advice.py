"""Summarizes the cluster's state in one line, and suggests what to try next."""

from collections.abc import Collection
from typing import NamedTuple

from raftsim.agent.process import PAUSED
from raftsim.base.phrases import counted
from raftsim.cli.dashboard.cluster_view import DOWN, UNREACHABLE, ClusterView, ServerView
from raftsim.cli.dashboard.keyboard import Key
from raftsim.cli.printing.terminal import Style
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.cluster_status import Membership


class Health(NamedTuple):
    state: str
    details: str
    style: Style


def health(view: ClusterView) -> Health:
    """Return the status line. The cluster is healthy only if every voter follows the leader and there's no fault."""
    total = view.voter_count
    if view.is_stopped:
        return Health("Stopped", "no server is running", Style.BAD)
    if not total:
        return Health("Unknown", "no server has reported the cluster's members", Style.WARNING)
    is_certain = all(server.role != UNREACHABLE for server in view.voters)
    up = f"{view.voters_up}/{total} servers {'up' if is_certain else 'reachable'}"
    if view.leader is None:
        if view.voters_up < view.quorum:
            return Health("No leader", f"quorum lost ({up}, {view.quorum} required)", Style.BAD)
        return Health("No leader", f"waiting for an election, {up}", Style.BAD)
    name, connected = view.leader.name, view.voters_with_leader
    if connected < view.quorum:
        details = f"leader {name} reaches {connected}/{total} servers, {view.quorum} required"
        return Health("No quorum", details, Style.BAD)
    spare = view.spare_voters
    tolerance = f"tolerates {counted(spare, 'failure')}" if spare else "no fault tolerance"
    count = up if connected == view.voters_up else f"{connected}/{total} connected"
    if connected == total and not view.faults:
        return Health("Healthy", f"leader {name}, {count}, {tolerance}", Style.GOOD)
    if not all(fault.is_cut for fault in view.faults):
        tolerance = "faults in effect"  # the servers with those faults may be unable to commit
    return Health("Degraded", f"leader {name}, {count}, {tolerance}", Style.WARNING)


def next_step(view: ClusterView, spec: ClusterSpec, succeeded: Collection[Key], heal_all: str) -> str:
    """Return a hint that fits the cluster's state. Keys appear in brackets, and never end the quorum.

    `heal_all` is the command that clears every fault.
    """
    if view.selected:
        return _selection_keys(view, view.selected, spec)
    if view.is_stopped:
        return "Press [r] to start the cluster."
    if view.leader is None or view.voters_with_leader < view.quorum:
        return _restore_leader(view)
    return _repair(view, view.leader, spec, heal_all) or _break_something(view, view.leader, spec, succeeded)


def _selection_keys(view: ClusterView, server: ServerView, spec: ClusterSpec) -> str:
    if view.spare_voters == 0 and server.is_with_leader and server in view.voters:
        return f"The quorum needs {server.name}, so writes stop if you kill or isolate it. Esc deselects."
    applies = {
        "[k] kill": server.role != DOWN,
        "[i] isolate": server.is_responding and not server.is_isolated and len(view.servers) > 1,
        "[r] resume" if server.role == PAUSED else "[r] restart": True,
        "[d] remove": server.membership.is_member,
        "[a] promote" if server.membership.is_member else "[a] add": (
            server.is_responding and server.membership is not Membership.VOTER and not spec.program
        ),
    }
    return f"{server.name}: {', '.join(key for key in applies if applies[key])}. Esc deselects."


def _restore_leader(view: ClusterView) -> str:
    if not view.voter_count and view.stopped:
        return f"Press [r] to bring {view.stopped[0].name} back."
    if view.voters_up < view.quorum and view.stopped:
        return f"An election needs {counted(view.quorum, 'server')}. Press [r] to bring {view.stopped[0].name} back."
    if view.link_faults:
        return "Watch for an election, then press [h] to heal the links."
    return "Watch the servers elect a new leader."


def _repair(view: ClusterView, leader: ServerView, spec: ClusterSpec, heal_all: str) -> str:
    if view.dead_peers:
        dead = view.dead_peers[0]
        missed_election = dead.progress and leader.progress and dead.progress.term < leader.progress.term
        situation = f"{leader.name} won the election." if missed_election else f"{dead.name} is still a peer."
        return f"{situation} Press [d] to remove {dead.name}, or [r] to restart it."
    if view.stopped and view.stopped[0].role == PAUSED:
        return f"Press [r] to resume {view.stopped[0].name}."
    if view.link_faults:
        if view.stopped:
            return f"Press [r] to restart {view.stopped[0].name}, then [h] to heal the links."
        return "Press [w] to write and watch the lag, then [h] to heal the links."
    if view.faults:
        return f"To clear the remaining faults, run: {heal_all}"
    if spec.program:
        return ""
    if view.waiting_to_vote:
        server = view.waiting_to_vote[0]
        if not server.membership.is_member:
            return f"{server.name} is up but isn't a peer. Press [a] to add it as a non-voter."
        return f"Press [a] to promote {server.name} to a voter."
    if view.stopped:
        return f"{view.stopped[0].name} is no longer a peer. To get it back, press [r] to restart it."
    return ""


def _break_something(view: ClusterView, leader: ServerView, spec: ClusterSpec, succeeded: Collection[Key]) -> str:
    if not {Key.WRITE, Key.KILL} & {*succeeded} and not spec.machine:
        return "Press [w] to write a value, and watch every server commit it."
    if view.spare_voters < 1:
        return "One more failure would stop all writes. Open the web UI for a closer look."
    if Key.KILL not in succeeded:
        return f"Press [k] to kill the leader, {leader.name}, and watch what happens."
    if Key.ISOLATE not in succeeded:
        return f"Press [i] to isolate the leader, {leader.name}, from its peers."
    return "Open the web UI for a closer look, and to inject other faults."
