"""What each key does to the cluster, the command that does the same, and how its outcome is determined."""

from collections.abc import Callable
from itertools import count
from typing import Final, NamedTuple

from raftsim.agent.process import DEAD, PAUSED
from raftsim.cli.dashboard.cluster_view import DOWN, ClusterView, ServerView
from raftsim.cli.dashboard.keyboard import Key
from raftsim.cli.dashboard.shell_commands import Command, cluster_command, curl_command
from raftsim.cli.dashboard.write_check import WriteCheck
from raftsim.faults.kinds.processes import Crash, PowerOff
from raftsim.local_cluster.api_requests import Outcome, Result, change_request, removal_request, send
from raftsim.local_cluster.cluster import LEADER, LocalCluster
from raftsim.local_cluster.errors import ClusterError, FaultRejected
from raftsim.local_cluster.local_faults import LocalFaults
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.product_node import FAILURES, ApiRequest, ProductNode
from raftsim.local_cluster.removed_servers import removed_servers
from raftsim.ops.why.next_step import Kind
from raftsim.products.programs import adapter_of

WRITTEN_KEY: Final = "demo"
_WRITTEN_ROUTE: Final = f"/v1/var/{WRITTEN_KEY}"


class Action(NamedTuple):
    """An action that's ready to run. `title` is an imperative, such as "Kill n1"."""

    title: str
    command: Command
    perform: Callable[[], Result]


class NotApplicable(Exception):
    """The key has nothing to act on. The message says why, and what to do instead."""

    outcome = Outcome.REFUSED


class NothingToChange(NotApplicable):
    """The key would inject a fault that's already in effect, or repair one that isn't."""

    outcome = Outcome.NO_EFFECT


class Actions:
    """Chooses the action for a key, given the state of the cluster and the selected server."""

    def __init__(self, cluster: LocalCluster) -> None:
        self._cluster = cluster
        self._values = count(1)
        self._write_check = WriteCheck(_WRITTEN_ROUTE)

    def prepare(self, key: Key, view: ClusterView) -> Action:
        """Return the action for a key without running it. Raises NotApplicable."""
        return {
            Key.KILL: self._kill,
            Key.POWER_OFF: self._power_off,
            Key.ISOLATE: self._isolate,
            Key.RESTART: self._restart,
            Key.HEAL: self._heal,
            Key.WRITE: self._write,
            Key.REMOVE: self._remove,
            Key.ADD: self._add,
        }[key](view)

    def _kill(self, view: ClusterView) -> Action:
        name = _server_to_take_down(view, "There's no leader to kill.")
        words = "node kill", view.cursor or LEADER
        return self._on_cluster(f"Kill {name}", words, lambda faults: f"Killed {faults.inject(Crash, name)}")

    def _power_off(self, view: ClusterView) -> Action:
        name = _server_to_take_down(view, "There's no leader to power off.")
        words = "node power-off", view.cursor or LEADER
        return self._on_cluster(
            f"Power off {name}", words, lambda faults: f"Powered off {faults.inject(PowerOff, name)}"
        )

    def _isolate(self, view: ClusterView) -> Action:
        if len(view.servers) == 1:
            raise NothingToChange("A single server has no peers to be isolated from. Start a cluster with -nodes=3.")
        server = view.selected or _leader(view, "There's no leader to isolate.")
        name = server.name
        if server.is_isolated:
            raise NothingToChange(f"{name} is already isolated. Press h to heal its links.")
        words = "node isolate", view.cursor or LEADER
        return self._on_cluster(f"Isolate {name}", words, lambda faults: f"Isolated {faults.cluster.isolate(name)}")

    def _restart(self, view: ClusterView) -> Action:
        if not view.selected and not view.stopped:
            raise NothingToChange("Every server is already running. Select one with the arrow keys to restart it.")
        if view.is_stopped and not view.selected and len(view.servers) > 1:
            return self._start_members(view)
        server = view.selected or view.stopped[0]
        name = server.name

        def resume(faults: LocalFaults) -> str:
            faults.resume(name)
            return f"Resumed {name}"

        if server.role == PAUSED:
            return self._on_cluster(f"Resume {name}", ("node resume", name), resume)

        def restart() -> Result:
            try:
                LocalFaults(self._reopened()).restart(name)
            except ClusterError as error:
                stayed_down = server.role == DOWN and self._cluster.nodes[name].state() == DEAD
                return Result(Outcome.REFUSED if stayed_down else Outcome.UNKNOWN, str(error))
            return Result(Outcome.OK, f"Restarted {name}")

        return Action(f"Restart {name}", cluster_command(self._cluster, "node restart", name), restart)

    def _start_members(self, view: ClusterView) -> Action:
        """Start the servers of the verdict's next step, which leaves out those that aren't members."""
        command = cluster_command(self._cluster, "start")
        step = view.verdict.next if view.verdict else None
        others: list[str] = []
        if step and step.kind is Kind.START:
            others = [server.name for server in view.servers if server.name not in step.servers]
            command = (step.command,) if others else command
        return Action("Start the cluster", command, lambda: self._start_cluster(others))

    def _start_cluster(self, skip: list[str]) -> Result:
        try:
            cluster = self._reopened()
            started = cluster.start_stopped(skip=skip or removed_servers(cluster))
        except ClusterError as error:
            return Result(Outcome.UNKNOWN, str(error))
        return Result(Outcome.OK, f"Started {', '.join(started) or 'no servers'}")

    def _reopened(self) -> LocalCluster:
        """Open the cluster as `raftsim cluster` does, because a tied server exits with the thread that started it."""
        return LocalCluster.open(self._cluster.directory, adapter_of=adapter_of)

    def _heal(self, view: ClusterView) -> Action:
        if not view.link_faults:
            advice = f"{_bring_back(view)}." if view.stopped else "Press i to create one."
            raise NothingToChange(f"There are no link faults to heal. {advice}")

        def heal(faults: LocalFaults) -> str:
            running = faults.cluster.heal()
            return f"Healed all links on {', '.join(running)}" if running else "Healed all links"

        return self._on_cluster("Heal the links", ("heal",), heal)

    def _write(self, view: ClusterView) -> Action:
        if self._cluster.plan.spec.machine:
            raise NotApplicable(
                "A custom state machine has no variables. To send it commands, see: raftsim guide use-the-client"
            )
        server = view.leader or view.entry_point
        if not server.is_responding:
            raise NotApplicable("No server is responding. Press r to restart one.")
        node = self._cluster.nodes[server.name]
        value = str(next(self._values))
        target = f"{WRITTEN_KEY}={value} via {server.name}"
        if isinstance(node, ProductNode):
            return self._over_http(f"Write {target}", node, node.write_request(WRITTEN_KEY, value), f"Wrote {target}")
        request = ApiRequest("PUT", _WRITTEN_ROUTE, {"Items": {"value": value}})

        def check_and_write() -> Result:
            can_read = view.leader is not None and view.is_writable
            lost = self._write_check.lost_value(node, self._cluster.credentials) if can_read else None
            outcome, message = send(self._cluster, node, request, f"Wrote {target}", self._write_check.note)
            if lost is not None:
                message += f". The earlier write {WRITTEN_KEY}={lost} was lost"
            return Result(outcome, message)

        return Action(f"Write {target}", curl_command(self._cluster, node, request), check_and_write)

    def _remove(self, view: ClusterView) -> Action:
        peer = _peer_to_remove(view).plan
        node = self._cluster.nodes[_leader(view, f"Only a leader can remove {peer.name}.").name]
        if isinstance(node, ProductNode):
            try:
                request = node.removal_request(peer.id)
            except FAILURES as error:
                raise NotApplicable(f"Can't look up {peer.name}'s ID: {error}. Try again.") from None
        else:
            request = removal_request(peer)
        return self._over_http(f"Remove {peer.name}", node, request, f"Removed {peer.name} from the Raft configuration")

    def _add(self, view: ClusterView) -> Action:
        if self._cluster.plan.spec.program:
            raise NotApplicable("This key only works with raftsim's own servers. Use the product's CLI instead.")
        server = _server_to_add(view)
        name = server.name
        node = self._cluster.nodes[_leader(view, f"Only a leader can add {name}.").name]
        if not server.membership.is_member:
            return self._over_http(
                f"Add {name}", node, change_request(server.plan, "non-voter"), f"Added {name} as a non-voter"
            )
        return self._over_http(
            f"Promote {name}", node, change_request(server.plan, "voter"), f"Promoted {name} to a voter"
        )

    def _on_cluster(self, title: str, words: tuple[str, ...], function: Callable[[LocalFaults], str]) -> Action:
        def perform() -> Result:
            try:
                return Result(Outcome.OK, function(LocalFaults(self._cluster)))  # threads can't share a fault table
            except FaultRejected as error:
                return Result(Outcome.REFUSED, str(error))
            except ClusterError as error:  # it may have failed partway
                return Result(Outcome.UNKNOWN, str(error))

        return Action(title, cluster_command(self._cluster, *words), perform)

    def _over_http(self, title: str, node: ClusterNode, request: ApiRequest, success: str) -> Action:
        command = curl_command(self._cluster, node, request)
        return Action(title, command, lambda: send(self._cluster, node, request, success))


def _server_to_take_down(view: ClusterView, without_leader: str) -> str:
    """Return the name of the selected server, or else the leader's. Raises NotApplicable."""
    server = view.selected or _leader(view, without_leader)
    if server.role == DOWN:
        raise NothingToChange(f"{server.name} is not running. Press r to restart it.")
    return server.name


def _peer_to_remove(view: ClusterView) -> ServerView:
    """Return the selected server, or else the first dead peer. Raises NotApplicable."""
    if view.selected:
        if not view.selected.membership.is_member:
            raise NotApplicable(f"{view.cursor} isn't a peer, so there's nothing to remove.")
        return view.selected
    if view.dead_peers:
        return view.dead_peers[0]
    if removed := [server.name for server in view.servers if server.role == DOWN]:
        raise NotApplicable(f"{removed[0]} has already been removed. Press r to restart it.")
    raise NotApplicable("There's no dead peer to remove. Press k to kill the leader, or select a server.")


def _server_to_add(view: ClusterView) -> ServerView:
    """Return the selected server, or else the first responding server that isn't a voter. Raises NotApplicable."""
    if view.selected:
        if view.selected in view.voters:
            raise NotApplicable(f"{view.cursor} is already a voter.")
        _require_running(view, view.selected)
        return view.selected
    if view.waiting_to_vote:
        return view.waiting_to_vote[0]
    advice = f" {_bring_back(view)} first." if view.stopped else ""
    raise NotApplicable(f"Every running server is already a voter.{advice}")


def _require_running(view: ClusterView, server: ServerView) -> None:
    if server in view.stopped:
        raise NotApplicable(f"{server.name} is {server.role}. Press r to bring it back first.")


def _bring_back(view: ClusterView) -> str:
    """Return how to bring the first stopped server back, given that r acts on the selected server."""
    name = view.stopped[0].name
    keys = "r" if view.cursor in ("", name) else "Esc and then r"
    return f"Press {keys} to bring {name} back"


def _leader(view: ClusterView, problem: str) -> ServerView:
    """Return the leader, or raise NotApplicable with `problem` and a way to get a leader."""
    if view.leader is not None:
        return view.leader
    if view.voters_up < view.quorum and view.stopped:
        raise NotApplicable(f"{problem} {_bring_back(view)} and restore quorum.")
    advice = "Wait for an election, or press h to heal the links." if view.link_faults else "Wait for the election."
    raise NotApplicable(f"{problem} {advice}")
