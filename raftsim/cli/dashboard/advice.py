"""Turns the verdict's next step into keys to press, and suggests experiments for a healthy cluster."""

from collections.abc import Collection

from raftsim.agent.process import PAUSED
from raftsim.cli.dashboard.cluster_view import DOWN, ClusterView, ServerView
from raftsim.cli.dashboard.keyboard import Key
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.cluster_status import Membership
from raftsim.ops.why.next_step import Kind, NextStep
from raftsim.ops.why.verdict import Verdict


def hint(view: ClusterView, spec: ClusterSpec, succeeded: Collection[Key]) -> str:
    """Return a hint that fits the cluster's state. Keys appear in brackets, and never end the quorum."""
    if view.selected:
        return _selection_keys(view, view.selected, spec)
    if view.verdict is None:
        return "Wait for the first verdict."
    if step := view.verdict.next:
        return _with_keys(step, view) or _with_command(step)
    return _grow_back(view, spec) or _break_something(view.verdict, spec, succeeded)


def _with_keys(step: NextStep, view: ClusterView) -> str:
    """Return how to take the step with a key, or "" if no key does the same."""
    if step.kind is Kind.CLEAR_FAULTS and all(fault.is_on_links for fault in view.faults):
        return f"{step.text} Press [h] to heal the links."
    if step.kind is Kind.START and view.is_stopped and not step.confirmation:
        return "Press [r] to start the cluster."
    if step.confirmation or not view.stopped or view.stopped[0].name not in step.servers:
        return ""
    server = view.stopped[0]
    if step.kind is Kind.RESUME:
        return f"Press [r] to resume {server.name}."
    if step.kind is not Kind.START:
        return ""
    leader = view.leader
    if leader is None or not view.is_writable or server not in view.dead_peers[:1]:
        return f"Press [r] to bring {server.name} back."
    missed_election = server.progress and leader.progress and server.progress.term < leader.progress.term
    situation = f"{leader.name} won the election." if missed_election else f"{server.name} is still a peer."
    return f"{situation} Press [d] to remove {server.name}, or [r] to restart it."


def _with_command(step: NextStep) -> str:
    if not step.command:
        return step.text
    return " ".join(filter(None, (step.confirmation or step.text, f"Run: {step.command}")))


def _counts_for_quorum(view: ClusterView, server: ServerView) -> bool:
    return server in view.voters and server.is_responding and not server.is_isolated


def _selection_keys(view: ClusterView, server: ServerView, spec: ClusterSpec) -> str:
    if view.verdict and view.verdict.tolerance == 0 and _counts_for_quorum(view, server):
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


def _grow_back(view: ClusterView, spec: ClusterSpec) -> str:
    if spec.program:
        return ""
    if view.waiting_to_vote:
        server = view.waiting_to_vote[0]
        if not server.membership.is_member:
            return f"{server.name} is up but isn't a peer. Press [a] to add it as a non-voter."
        return f"Press [a] to promote {server.name} to a voter."
    if not view.stopped:
        return ""
    if view.stopped[0].membership.is_member:  # The verdict is about to change.
        return f"Press [r] to bring {view.stopped[0].name} back."
    return f"{view.stopped[0].name} is no longer a peer. To get it back, press [r] to restart it."


def _break_something(verdict: Verdict, spec: ClusterSpec, succeeded: Collection[Key]) -> str:
    if not {Key.WRITE, Key.KILL} & {*succeeded} and not spec.machine:
        return "Press [w] to write a value, and watch every server commit it."
    if not verdict.tolerance:
        return "One more failure would stop all writes. Open the web UI for a closer look."
    if Key.KILL not in succeeded:
        return f"Press [k] to kill the leader, {verdict.leader}, and watch what happens."
    if Key.ISOLATE not in succeeded:
        return f"Press [i] to isolate the leader, {verdict.leader}, from its peers."
    return "Open the web UI for a closer look, and to inject other faults."
