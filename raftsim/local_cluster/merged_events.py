"""Merge the events from all servers in a local cluster into one live trace, and keep the last few minutes of it."""

import json
import secrets
import threading
import time
from collections import deque
from collections.abc import Generator, Iterator
from contextlib import closing, suppress
from http.client import HTTPException
from queue import SimpleQueue
from typing import Any, Final, NamedTuple, Self

from raftsim import __version__
from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.local_cluster import cluster_faults
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_faults import ServerFaults, server_changes, server_faults
from raftsim.local_cluster.credentials import Credentials
from raftsim.local_cluster.faults_in_effect import MALFORMED
from raftsim.local_cluster.link_fault_groups import LinkFaults
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.product_node import ProductNode
from raftsim.server.secret_filter import SecretFilter
from raftsim.server.status_types import ServerStatus
from raftsim.trace.events import COMMIT, CONFIG, CRASH, FAULT, PAUSE, RESUME, ROLE, START, SYNCED
from raftsim.trace.file import Header
from raftsim.trace.merge import Merge, Record
from raftsim.trace.recent_events import RecentEvents, encode_unnumbered
from raftsim.trace.state_checkpoint import StateCheckpoint

PATH: Final = "/v1/raftsim/events"
REPORT_DELAY_S: Final = 0.09  # maximum delay before a server reports an event, not counting the batching window
WINDOW_S: Final = 0.03
POLL_S: Final = 0.2  # how often another product's status is polled
FAULT_POLL_S: Final = 0.25  # how often to check for fault changes
IDLE_WINDOW_S: Final = 0.25  # batching window when no web UI is connected; larger batches save most of the CPU time
BACKLOG_LATENCY_S: Final = 0.005  # response time below which the server is assumed to have had events queued
IDLE_POLL_S: Final = 1.0
READ_TIMEOUT_S: Final = 40.0  # a server sends a keepalive at least every 15 s
_NEWS_KINDS: Final = (None, ROLE, CONFIG, COMMIT)  # None stands for a message that contains a server's full state
_LEAD_S: Final = 0.001  # If a trace starts after 0, the web UI labels its opening events "before".
_MAX_LINE_BYTES: Final = 64 << 20
_READ_BYTES: Final = 1 << 20
_MAX_ROLE_REPORTS: Final = 1000

Received = tuple[str, dict[str, Any]]  # a server's name and the data of one of its events


class RoleReport(NamedTuple):
    """A server's own report of its role. `leader` is a server ID."""

    time: float  # Unix timestamp
    server: str
    role: str
    term: int
    leader: str | None


class MergedEvents:
    """The last few minutes of events, as a live trace. A background thread collects them inside a `with` block.

    Servers report their own events, while crashes, pauses, and faults are observed from the outside. If the cluster
    uses ACLs, secrets are removed from the events. `news` is set whenever a server reports a role change, a
    configuration change, or a commit, and whenever a fault changes.
    """

    def __init__(self, cluster: LocalCluster) -> None:
        self._cluster = cluster
        self._initial_nodes = list(cluster.nodes.values())
        self._without_secrets = SecretFilter(secrets.token_bytes()) if cluster.plan.spec.acl else None
        self._state = StateCheckpoint()
        servers = {node.plan.name: node.plan.id for node in self._initial_nodes}
        self._buffer = RecentEvents(Header("", "", 0, servers, __version__), self._current_state)
        self._received: SimpleQueue[Received] = SimpleQueue()
        self._roles: deque[RoleReport] = deque(maxlen=_MAX_ROLE_REPORTS)
        self._stopped = threading.Event()
        self.news = threading.Event()
        self._now_s = 0.0  # the time of the newest event
        self._thread = threading.Thread(target=self._collect, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        self._buffer.close()
        self._thread.join()

    def follow(self) -> Generator[list[str]]:
        """Stream the trace (see `RecentEvents.follow`). Multiple threads can do this concurrently."""
        return self._buffer.follow()

    def recorded(self) -> Generator[list[str]]:
        """Yield the lines of a complete trace of the last few minutes."""
        return self._buffer.recorded()

    def take_roles(self) -> list[RoleReport]:
        """Remove and return the roles reported since the last call. Other products don't report any."""
        return [self._roles.popleft() for _ in range(len(self._roles))]

    @property
    def _window_s(self) -> float:
        return WINDOW_S if self._buffer.followed else IDLE_WINDOW_S

    def _collect(self) -> None:
        began = time.time()
        merge = Merge(began - _LEAD_S)
        # A server that started long ago reports its state as if it had just started. That state opens the trace.
        older = {node.plan.name for node in self._initial_nodes if not self._cluster.is_tied and node.state() != DEAD}
        watchers: dict[str, _ProcessWatcher] = {}
        threading.Thread(target=self._watch_faults, daemon=True).start()
        while not self._stopped.wait(self._window_s):
            for name, node in list(self._cluster.nodes.items()):
                # A newly added node is down at first, so wait for it to start.
                if name not in watchers and (node in self._initial_nodes or node.state() != DEAD):
                    watchers[name] = _ProcessWatcher(node, began if node in self._initial_nodes else time.time())
                    listen = self._poll if isinstance(node, ProductNode) else self._listen
                    threading.Thread(target=listen, args=(node,), daemon=True).start()
            while not self._received.empty():  # this thread is the only consumer
                name, message = self._received.get()
                if "events" in message:
                    merge.begin(name)
                    if name in older:
                        older.remove(name)
                        message["events"] = [{**record, "time": began} for record in message["events"]]
                for record in message.get("events", [message]):
                    if self._without_secrets is not None:
                        record["fields"] = self._without_secrets(record["fields"])
                    if name:
                        watchers[name].observe(record)
                    merge.add(record)
            for watcher in watchers.values():
                for record in watcher.poll():
                    merge.add(record)
            for record in merge.take(time.time() - REPORT_DELAY_S - self._window_s):
                self._store(record)
            self._buffer.turn()

    def _store(self, record: Record) -> None:
        self._now_s = record["time"]
        event = record["time"], record["node"], record["kind"], record["fields"]
        self._state.note(*event)
        self._buffer.add(self._now_s, record["cause"], encode_unnumbered(*event))

    def _current_state(self) -> Iterator[str]:
        """Return the events that recreate the current state."""
        now_s = self._now_s
        return (encode_unnumbered(now_s, *event) for event in self._state.as_events(now_s))

    def _watch_faults(self) -> None:
        """Report changes to link and server faults as `fault` events, as the simulator does in its traces."""
        start_time = time.monotonic()
        links: LinkFaults = {}
        servers: dict[str, ServerFaults] = {}
        while not self._stopped.wait(FAULT_POLL_S if self._buffer.followed else IDLE_POLL_S):
            links_before = links
            with suppress(*MALFORMED):  # A server rejects such a faults.json, so those faults aren't in effect.
                links = cluster_faults.link_faults(self._cluster)
            changes = list(cluster_faults.link_changes(links_before, links))
            for name, node in list(self._cluster.nodes.items()):
                with suppress(*MALFORMED):
                    before, now = servers.get(name, ServerFaults()), server_faults(node)
                    changes += list(server_changes(name, before, now, start_time, time.monotonic()))
                    servers[name] = now
            for fault in changes:
                self._received.put(("", _observed_event("", FAULT, fault, time.time())))
                self.news.set()

    def _listen(self, node: ClusterNode) -> None:
        """Queue a server's events whenever it's running."""
        while not self._stopped.wait(WINDOW_S) and node.plan.name in self._cluster.nodes:
            if node.state() != RUNNING:
                continue
            with suppress(OSError, HTTPException, ValueError):  # the server has stopped or is starting
                last = None
                while last := self._listen_from(node, last):
                    pass

    def _poll(self, node: ProductNode) -> None:
        """Derive events from status changes, because other products don't have an event stream."""
        reported: dict[str, Any] = {}
        process = None
        while not self._stopped.wait(POLL_S if self._buffer.followed else IDLE_POLL_S):
            if node.state() == RUNNING and (status := node.status(self._cluster.credentials)):
                events = _status_events(status)
                previous_process = process
                process = node.process()
                if process != previous_process:
                    reported = {}
                    hard = {"type": "HardState", "term": status["term"], "vote": None}
                    log = {"entries": [], "base_index": 0, "base_term": 0, "snapshot": None}
                    events = {START: {"type": "Restored", "hard": hard, **log}, **events}
                for kind, fields in events.items():
                    if reported.get(kind) != fields:
                        self._received.put((node.plan.name, _observed_event(node.plan.name, kind, fields, time.time())))
                        self.news.set()
                reported |= events

    def _listen_from(self, node: ClusterNode, last: str | None) -> str | None:
        """Stream the events after the ID `last`.

        Returns the latest ID when the first web UI client connects or the last one disconnects, so that the caller can
        reconnect. Heartbeats are only requested while a client is connected, because streaming them uses more CPU than
        the idle cluster itself.
        """
        followed = self._buffer.followed
        read_started = time.monotonic()
        for lines in _read_stream(node.plan.http_port, self._cluster.credentials, last, heartbeats=followed):
            for line in lines:
                if line.startswith(b"data: "):
                    message = json.loads(line.removeprefix(b"data: "))
                    self._roles.extend(_role_reports(node.plan.name, message))
                    self._received.put((node.plan.name, message))
                    if message.get("kind") in _NEWS_KINDS:
                        self.news.set()
                elif line.startswith(b"id: "):
                    last = line.removeprefix(b"id: ").decode()
            if followed != self._buffer.followed:
                return last
            is_behind = time.monotonic() - read_started < BACKLOG_LATENCY_S  # more events may be waiting
            if self._stopped.wait(0 if followed or is_behind else IDLE_WINDOW_S):
                break
            read_started = time.monotonic()
        return None


class _ProcessWatcher:
    """Watch a server's process and report crashes, pauses, and resumes.

    The other servers may elect a leader before the next poll, and that election must not appear before the crash that
    caused it. A crash is therefore timestamped with the last poll that saw the process running, or with the server's
    last event if that's later. It's reported one poll later, once that event has arrived.
    """

    def __init__(self, node: ClusterNode, since_s: float) -> None:
        self._node = node
        self._state = RUNNING
        self._polled_s = since_s
        # The earliest and latest possible times of a crash that hasn't been reported yet.
        self._pending_crash: tuple[float, float] | None = None
        self._last_s = 0.0  # the time of the server's last event
        self._durable = 0  # the last write that the server reported as durable

    def observe(self, record: dict[str, Any]) -> None:
        self._last_s = record["time"]
        if record["kind"] == SYNCED:
            self._durable = record["fields"]

    def poll(self) -> Iterator[dict[str, Any]]:
        name = self._node.plan.name
        now_s = time.time()
        if self._pending_crash is not None:
            earliest_s, latest_s = self._pending_crash
            yield _observed_event(name, CRASH, self._durable, min(max(earliest_s, self._last_s), latest_s))
            self._pending_crash = None
        before, self._state = self._state, self._node.state()
        if self._state == DEAD and before != DEAD:
            self._pending_crash = self._polled_s, now_s
        elif self._state == PAUSED and before != PAUSED:
            yield _observed_event(name, PAUSE, None, now_s)
        elif self._state == RUNNING and before == PAUSED:
            yield _observed_event(name, RESUME, None, now_s)
        self._polled_s = now_s


def _role_reports(name: str, message: dict[str, Any]) -> list[RoleReport]:
    """Return the roles in a server's message, which holds either one event or the server's full state."""
    return [
        RoleReport(record["time"], name, record["fields"]["role"], record["fields"]["term"], record["fields"]["leader"])
        for record in message.get("events", [message])
        if record["kind"] == ROLE
    ]


def _status_events(status: ServerStatus) -> dict[str, Any]:
    """Return the fields of the events that would produce `status`, indexed by event kind."""
    role = {"role": status["role"], "term": status["term"]}
    servers = status["configuration"]["servers"]
    config = {
        "type": "Config",
        "voters": [server["id"] for server in servers if server["voter"]],
        "outgoing": [],
        "learners": [server["id"] for server in servers if not server["voter"]],
        "servers": [{"type": "Server", "id": server["id"], "address": server["address"]} for server in servers],
    }
    changed = {"type": "ConfigChanged", "index": status["configuration"]["index"], "config": config}
    events: dict[str, Any] = {CONFIG: changed} if servers else {}
    events[ROLE] = {"type": "RoleChanged", **role, "leader": status["leader"]}
    events[COMMIT] = {"type": "Committed", "index": status["commit_index"], **role}
    return events


def _observed_event(name: str, kind: str, fields: object, time_s: float) -> dict[str, Any]:
    return {"time": time_s, "seq": 0, "node": name, "kind": kind, "cause": None, "fields": fields}


def _read_stream(port: int, credentials: Credentials, last: str | None, *, heartbeats: bool) -> Iterator[list[bytes]]:
    """Yield the lines of the server's event stream in batches of complete events. Raises OSError or HTTPException."""
    with closing(credentials.connection(port, READ_TIMEOUT_S)) as connection:
        headers = {**credentials.headers, "Last-Event-ID": last or ""}
        connection.request("GET", PATH if heartbeats else f"{PATH}?heartbeats=false", headers=headers)
        response = connection.getresponse()
        rest = b""
        while response.status == 200 and len(rest) <= _MAX_LINE_BYTES and (chunk := response.read1(_READ_BYTES)):
            complete, _, rest = (rest + chunk).rpartition(b"\n\n")
            yield complete.split(b"\n")
