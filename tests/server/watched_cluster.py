"""Three servers with the default state machine, on which clients keep blocking queries and event streams open."""

from collections import Counter
from unittest.mock import patch

from raftsim.machine.standard import standard_machine
from raftsim.raft.roles import LEADER
from raftsim.server.change_events import Events, Gap
from raftsim.server.node_settings import NodeSettings
from raftsim.server.operator_restore import restore_steps
from raftsim.server.requests import OK, Command, Query
from tests.server import harness

WAIT_S = 600  # longer than any test, so that no timeout hides a missed wakeup


class WatchedCluster:
    """`evaluations` counts how often the servers have run each query."""

    def __init__(self, machine=standard_machine, **settings):
        with patch.object(harness, "Recorder", machine):
            self.world = harness.World("a", "b", "c", node_settings=NodeSettings(**settings))
        for one, other in ("ab", "ac", "bc"):
            self.world.join(one, other)  # announces the peer protocol, which locks need
        self.leader = self.world.leader()
        self.followers = [station for station in self.world.stations.values() if station is not self.leader]
        self.evaluations = Counter()
        for station in self.world.stations.values():
            station.node.continuity.query = self._counted(station.node.continuity.query)

    def _counted(self, run):
        def counted(query):
            self.evaluations[query] += 1
            return run(query)

        return counted

    def request(self, request):
        assert self.leader.node.raft.role == LEADER
        outcomes = self.leader.ask(request)
        self.world.settle()
        (outcome,) = outcomes
        assert outcome.kind == OK, outcome
        return outcome

    def write(self, command):
        """Return the command's result once every connected server has applied it."""
        result = self.request(Command(command)).value
        self.catch_up()
        return result

    def catch_up(self):
        for _ in range(1000):
            self.world.settle()
            connected = [station for station in self.followers if station.id in self.leader.linked]
            if all(station.node.applied_index == self.leader.node.applied_index for station in connected):
                return
            self.world.tick(0.02)
        raise AssertionError("a follower didn't catch up")

    def isolate(self, station):
        for other in sorted(station.linked):
            self.world.cut(station.id, other)

    def heal(self, station):
        for other in sorted(self.world.stations.keys() - {station.id}):
            self.world.join(station.id, other)
        self.catch_up()

    def archive(self):
        return list(self.leader.node.continuity.archived_state())

    def restore(self, archive, min_index=0):
        steps = restore_steps(archive, saved_index=0, min_index=min_index)
        outcome = None
        try:
            while True:
                outcome = self.request(steps.send(outcome))
        except StopIteration as end:
            outcome = end.value
        assert outcome.kind == OK
        self.catch_up()

    def block(self, query, station=None, after=None, *, data_only=True):
        """Start a blocking query, by default after the current index. Return the list that receives its outcome."""
        station = station or self.leader
        if after is None:
            after = station.node.continuity.query(query)["index"]
        return station.ask(Query(query, stale=True, after=after, wait_s=WAIT_S, data_only=data_only))


class Watcher:
    """A client that repeats a blocking query. `data` is its latest result, without any index that it may ignore."""

    def __init__(self, cluster, query, station, *, data_only):
        self.query = query
        self.station = station
        self._cluster = cluster
        self._data_only = data_only
        self._accept(self._current())

    def _current(self):
        query = ("list", *self.query[1:]) if self.query[0] == "list-since" else self.query
        return self.station.node.layers.acl.query(query)

    def _data(self, result):
        data = {**result, **{name: list(result[name]) for name in ("variables", "tokens") if name in result}}
        if self.query[0] == "list-since" or (self._data_only and self.query[0] in ("get", "list")):
            del data["index"]
        return data

    def _accept(self, result):
        self._index = result["index"]
        self.data = self._data(result)
        self._block()

    def is_behind(self):
        """Return whether the server has a newer result. This reads its state directly, without a blocking query."""
        current = self._current()
        return current["index"] > self._index and self._data(current) != self.data

    def _block(self):
        earlier = (self._index, len(self.data["variables"])) if self.query[0] == "list-since" else ()
        query = (*self.query, *earlier)
        self._outcomes = self._cluster.block(query, self.station, self._index, data_only=self._data_only)

    def read(self):
        """Take the response if there is one, and wait again."""
        while self._outcomes:
            (outcome,) = self._outcomes
            assert outcome.kind == OK
            self._accept(outcome.value)

    def move(self, station):
        self.station.node.clients_gone([self._outcomes.append])
        self.station = station
        self._block()


class Stream:
    """A subscriber that only reads after it was woken. `received` has its changes, and None for each gap."""

    def __init__(self, events, wanted):
        self.wanted = wanted
        self.received = []
        self.wakeups = 0
        self._events = events
        self._subscribe()

    def _subscribe(self):
        self._subscriber = self._events.follow(self.wanted, 0, self._wake)
        self._is_woken = True

    def _wake(self):
        self.wakeups += 1
        self._is_woken = True

    def read(self):
        while self._is_woken:
            self._is_woken = False
            try:
                while batches := self._subscriber.take():
                    self.received += [change for batch in batches for change in batch.changes]
            except Gap:
                self.received.append(None)
                self._subscriber.leave()
                self._subscribe()


class RecordedEvents(Events):
    """`reported` has every change that the state machine has reported."""

    def __init__(self):
        super().__init__()
        self.reported = []

    def changed(self, change):
        self.reported.append(change)
        super().changed(change)


def events_of(station):
    events = RecordedEvents()
    station.machine.listen(events)
    station.node.layers.acl.listen(events)
    return events
