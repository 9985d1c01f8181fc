"""Blocking queries and event streams never miss a change: the indexed server agrees with one that wakes everything."""

from collections import Counter
from functools import cache
from random import Random

import pytest

from raftsim.bughunt.mutants import mutant
from raftsim.machine import acl_commands
from raftsim.machine.acl_machine import POLICIES, TOKENS, WithAcl
from raftsim.machine.acl_policy import read_rules
from raftsim.machine.acl_records import Token, digest
from raftsim.machine.autopilot_config import AutopilotConfig, set_command
from raftsim.machine.continuity import WithContinuity
from raftsim.machine.sessions import register_command, session_command
from raftsim.machine.variable_commands import (
    acquire_command,
    delete_command,
    put_command,
    put_locked_command,
    release_command,
)
from raftsim.machine.variable_table import Part, VariableList, VariableTable
from raftsim.machine.variables import TOPIC, Variables
from raftsim.machine.watches import Watches
from raftsim.server import change_events, lock_expiry, machine_layers
from raftsim.server.change_events import ANY, EventFilter, Events, Subscriber
from raftsim.trace.events import RESTORE
from tests.depth import scaled
from tests.server.watched_cluster import Stream, WatchedCluster, Watcher, events_of

STEPS = 150
MIN_SEEDS = 3
NAMESPACES = ("default", "other")
PATHS = ("a", "a/b", "a/bc", "b")
RULES = 'node { policy = "read" }'
SECOND_NS = 10**9


def uuid(number):
    return f"{number:08d}-2222-3333-4444-555555555555"


HTTP_QUERIES = [
    *[("get", namespace, path) for namespace in NAMESPACES for path in PATHS],
    *[("list", namespace, prefix) for namespace in (*NAMESPACES, "*") for prefix in ("", "a/", "a/b", "b")],
    ("acl", digest(uuid(100))),
    ("acl-token", uuid(0)),
    ("acl-tokens",),
    ("acl-policy", "p"),
    ("acl-policies",),
    ("autopilot", "index"),
]
RPC_QUERIES = [
    ("get", "other", "b"),
    ("list", "other", "b"),
    *[("list-since", namespace, prefix) for namespace in ("default", "*") for prefix in ("", "a/")],
]
FILTERS = [
    EventFilter({topic: frozenset(keys)}, namespace)
    for namespace in (*NAMESPACES, ANY)
    for topic, keys in [
        (ANY, [ANY]),
        (TOPIC, [ANY]),
        (TOPIC, ["a", "b"]),
        (ANY, ["a/b", "p"]),
        (TOKENS, [uuid(0)]),
        (POLICIES, [ANY]),
    ]
]


def selects(wanted, change):
    """The documented meaning of a filter, written without the index's subjects."""
    if change.namespace and wanted.namespace not in (ANY, change.namespace):
        return False
    keys = {ANY, change.key, *change.filter_keys}
    return any(keys & wanted.topics.get(topic, set()) for topic in (ANY, change.topic))


class Run:
    """Random steps on a cluster. Each step is a method that returns what happened, or None if it had no effect."""

    def __init__(self, seed):
        self.rng = Random(seed)
        self.cluster = cluster = WatchedCluster(
            snapshot_threshold_entries=16, trailing_entries=6, apply_batch_entries=2
        )
        self.stations = [cluster.leader, *cluster.followers]
        self.lagging = cluster.followers[0]
        self.lagging.node.far_behind = 0
        self.archive = cluster.archive()
        self.watchers = [
            Watcher(cluster, query, station, data_only=data_only)
            for station in self.stations[:2]
            for data_only, queries in ((True, HTTP_QUERIES), (False, RPC_QUERIES))
            for query in queries
        ]
        self.events = events_of(cluster.leader)
        self.streams = [Stream(self.events, wanted) for wanted in FILTERS]
        self.reached = Counter()  # the steps that changed what a watcher sees
        self.seen = []  # every watcher's data after each step
        for self.number in range(STEPS):
            self.step()

    def step(self):
        steps = {
            self.put: 8,
            self.delete: 4,
            self.lock: 4,
            self.expire_locks: 1,
            self.change_token: 3,
            self.change_policy: 2,
            self.configure: 1,
            self.restore: 1,
            self.partition: 4,
            self.move_watcher: 2,
        }
        (step,) = self.rng.choices(list(steps), list(steps.values()))
        before = [watcher.data for watcher in self.watchers]
        happened = step()
        for reader in [*self.watchers, *self.streams]:
            reader.read()
        behind = [watcher.query for watcher in self.watchers if watcher.is_behind()]
        assert not behind, f"missed a change: step {self.number}"
        self.seen.append([(watcher.query, watcher.station.id, watcher.data) for watcher in self.watchers])
        for watcher, data in zip(self.watchers, before, strict=True):
            if watcher.data != data:
                self.reached.update([happened, watcher.query[:2]])

    def key(self):
        return self.rng.choice(NAMESPACES), self.rng.choice(PATHS)

    def put(self):
        key, items = self.key(), {"step": str(self.number)}
        kind = self.rng.choice(["put", "put", "check-and-set", "put in a session"])
        current = self.cluster.leader.machine.query(("get", *key))
        cas = self.rng.choice([0, current["index"], current["index"]]) if kind == "check-and-set" else None
        command = put_command(*key, items, cas, 0)
        if kind == "put in a session":
            command = session_command(self.cluster.write(register_command(0))["value"], 1, command)
        self.cluster.write(command)
        return kind

    def delete(self):
        self.cluster.write(delete_command(*self.key(), None))
        return "delete"

    def lock(self):
        held = self.cluster.leader.machine.leases()
        if not held or self.rng.random() < 0.3:
            self.cluster.write(acquire_command(*self.key(), None, 0, uuid(1), 10 * SECOND_NS, SECOND_NS // 10))
            return "acquire"
        key = self.rng.choice(sorted(held))
        if self.rng.random() < 0.5:
            self.cluster.write(put_locked_command(*key, {"step": str(self.number)}, None, 0, uuid(1)))
            return "put with a lock"
        self.cluster.write(release_command(*key, 0, uuid(1)))
        return "release"

    def expire_locks(self):
        while self.cluster.leader.machine.leases():
            assert self.cluster.world.clock.time < 500
            self.cluster.world.tick(0.05)
            self.cluster.catch_up()
        return "lock expiry"

    def change_token(self):
        number = self.rng.randrange(3)
        tokens = self.cluster.leader.node.layers.acl.token_lifetimes()
        if self.rng.random() < 0.3:
            self.cluster.write(acl_commands.delete_command([uuid(number)]))
            return "token deletion"
        token = Token(uuid(number), uuid(100 + number), "", "client", ("p",), False, self.number, self.number + 15)  # noqa: FBT003
        self.cluster.write(acl_commands.create_command(token))
        return "token expiry" if any(expires_ns <= self.number for _, _, expires_ns in tokens) else "token creation"

    def change_policy(self):
        name = self.rng.choice("pq")
        put = acl_commands.put_policy_command(name, str(self.number), RULES, read_rules(RULES))
        commands = {
            "policy write": put,
            "policy deletion": acl_commands.delete_policies_command([name, "q"]),
            "conditional policy write": acl_commands.if_unchanged_command(1 << 40, put),
        }
        kind = self.rng.choice(list(commands))
        self.cluster.write(commands[kind])
        return kind

    def configure(self):
        self.cluster.write(set_command(AutopilotConfig(max_trailing_logs=250 + self.number), None))
        return "configuration"

    def restore(self):
        archive, self.archive = self.archive, self.cluster.archive()
        self.cluster.restore(archive, min_index=self.rng.choice([0, 1000 * self.number]))
        self.events.reported.append(None)  # Every stream must get a gap.
        return "restore"

    def partition(self):
        lagging = self.lagging
        if lagging.linked:
            self.cluster.isolate(lagging)
            if self.rng.random() < 0.5:
                self.cluster.world.run(2.5)  # The leader then stops keeping entries for the follower.
            for _ in range(self.rng.choice([0, 4, 8])):
                self.cluster.write(put_command(*self.key(), {"step": str(self.number)}, None, 0))
                for stream in self.streams:
                    stream.read()
            return "put"
        lagging.told.clear()
        replay, replayed = lagging.node.layers.replay, []
        lagging.node.layers.replay = lambda *arguments: replayed.append(replay(*arguments)) or replayed[-1]
        self.cluster.heal(lagging)
        lagging.node.layers.replay = replay
        if any(kind == RESTORE for kind, _ in lagging.told):
            return "snapshot"
        return "bulk replay" if any(replayed) else "catching up"

    def move_watcher(self):
        self.rng.choice(self.watchers).move(self.rng.choice(self.stations))
        return "move"


@pytest.fixture(autouse=True)
def _small_limits(monkeypatch):
    """Let locks expire early, and idle streams fall further behind than the buffer reaches."""
    monkeypatch.setattr(lock_expiry, "LEASE_TTLS", 0.1)
    monkeypatch.setattr(change_events, "MAX_BATCHES", 8)


class WakesEverything:
    """A replacement for `Watches` that shares no code with it, and ignores what the state reports."""

    def __init__(self):
        self.woken = {}
        self._waiting = {}

    def run(self, read, query):
        return read(query), set()

    def add(self, number, _scopes):
        self.woken.pop(number, None)
        self._waiting[number] = None

    def remove(self, number):
        self.woken.pop(number, None)
        del self._waiting[number]

    def applied(self, _index):
        self.woken.update(self._waiting)

    def are_namespaces_watched(self):
        return False

    def _ignore(self, *_):
        pass

    variable_read = prefix_read = shared_index_read = acl_read = _ignore
    variable_changed = acl_changed = state_replaced = await_index = _ignore


@cache
def waking_everything(seed):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(machine_layers, "Watches", WakesEverything)
        patch.setattr(VariableList, "is_unchanged", lambda *_: False)
        run = Run(seed)
    return run.seen, run.cluster.evaluations.total()


def compare(seed):
    run = Run(seed)
    expected_steps, evaluations = waking_everything(seed)
    for number, (seen, expected) in enumerate(zip(run.seen, expected_steps, strict=True)):
        for watcher, expected_watcher in zip(seen, expected, strict=True):
            assert watcher == expected_watcher, f"missed a change: seed {seed}, step {number}"
    for stream in run.streams:
        expected = [change for change in run.events.reported if change is None or selects(stream.wanted, change)]
        assert stream.received == expected, f"missed a change: seed {seed}, {stream.wanted}"
    assert run.cluster.evaluations.total() < evaluations
    return run


def test_indexed_server_reports_what_one_that_wakes_everything_does():
    reached = Counter()
    for seed in range(scaled(8, at_least=MIN_SEEDS)):
        run = compare(seed)
        reached += run.reached
        reached.update(number for number, stream in enumerate(run.streams) if any(stream.received))
    variables = {"put", "check-and-set", "put in a session", "delete"}
    locks = {"acquire", "put with a lock", "release", "lock expiry"}
    tokens = {"token creation", "token deletion", "token expiry"}
    policies = {"policy write", "policy deletion", "conditional policy write"}
    states = {"configuration", "restore", "snapshot", "bulk replay", "catching up"}
    readers = {query[:2] for query in HTTP_QUERIES + RPC_QUERIES} | set(range(len(FILTERS)))
    assert variables | locks | tokens | policies | states | readers <= set(reached)


BREAKS = {
    "put": (VariableTable, "put", "self.watches.variable_changed(key)", "pass"),
    "delete": (VariableTable, "remove", "self.watches.variable_changed(key)", "pass"),
    "bulk replay": (VariableTable, "overwrite", "self.watches.variable_changed(key)", "pass"),
    "wildcard": (Watches, "variable_changed", "ANY_NAMESPACE", "namespace"),
    "prefix that is a whole path": (Watches, "variable_changed", "length <= len(path)", "length < len(path)"),
    "prefixes of equal length": (Watches, "_count_prefix", "if count:", "if change > 0:"),
    "deletion since a list": (VariableList, "is_unchanged", "count == length", "True"),
    "update since a list": (Part, "modified_after", "> index", "> index + 1"),
    "shared index": (Variables, "_shared_index", "self._table.watches.shared_index_read()", "pass"),
    "several queries": (Watches, "_wake", "in numbers", "in numbers[:1]"),
    "unknown query": (Watches, "applied", "self._wake_scope(_UNKNOWN)", "pass"),
    "ACL change": (WithAcl, "apply", "self._watches.acl_changed()", "pass"),
    "snapshot": (WithContinuity, "restore", "self.watches.state_replaced()", "pass"),
    "restore": (WithContinuity, "replace", "self.watches.state_replaced()", "pass"),
    "stream's wildcard": (Events, "changed", "in _subjects_of(change)", "in _subjects_of(change)[-1:]"),
    "every stream": (Events, "changed", "if self._by_subject:", "if change.index % 50:"),
    "stream after a restore": (Events, "replaced", "list(self._subscribers)", "list(self._subscribers)[:1]"),
    "idle stream's position": (Subscriber, "wake", "max(self._number, number)", "self._number"),
}


@pytest.mark.parametrize("name", BREAKS)
def test_comparison_fails_with_a_broken_index(name, monkeypatch):
    owner, method, old, new = BREAKS[name]
    monkeypatch.setattr(mutant, "replace", monkeypatch.setattr)
    mutant.edit(owner, method, (old, new))
    monkeypatch.setitem(globals(), "waking_everything", waking_everything.__wrapped__)  # A bug would be in both runs.
    with pytest.raises(AssertionError, match="missed a change"):
        list(map(compare, range(MIN_SEEDS)))
