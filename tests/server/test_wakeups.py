"""A write does no work for the blocking queries and event streams that it can't affect."""

import sys

import pytest

from raftsim.machine.acl_commands import delete_policies_command
from raftsim.machine.acl_machine import MERGED
from raftsim.machine.base import InvalidRequest
from raftsim.machine.sessions import Sessions, register_command
from raftsim.machine.variable_commands import delete_command, put_command
from raftsim.machine.variable_table import MAX_COMPARED_PARTS
from raftsim.machine.variables import TOPIC, Variables
from raftsim.server.change_events import ANY, MAX_BATCHES, EventFilter
from tests.call_count import collector_paused
from tests.server.watched_cluster import Stream, WatchedCluster, events_of

IDLE_QUERIES = {
    "variable": lambda number: ("get", "default", f"idle/{number}"),
    "prefix": lambda number: ("list", "default", f"idle/{number:04}"),
    "prefix in any namespace": lambda number: ("list", "*", f"idle/{number:04}"),
    "another namespace": lambda number: ("list", f"team-{number}", ""),
    "namespaces": lambda _: (MERGED, ("acl-policies",), ("namespaces",)),
    "policy": lambda number: ("acl-policy", f"policy-{number}"),
}


def put(path, cas=None):
    return put_command("default", path, {"key": "value"}, cas, 0)


def lines_per_write(cluster):
    """Count the lines that all servers execute for one write, which includes any scan of the waiting requests."""
    lines = 0

    def count(_frame, event, _argument):
        nonlocal lines
        lines += event == "line"
        return count

    cluster.write(put("busy/variable"))
    previous = sys.gettrace()
    with collector_paused():
        sys.settrace(count)
        try:
            cluster.write(put("busy/variable"))
        finally:
            sys.settrace(previous)
    return lines


@pytest.mark.parametrize("options", [{}, {"after": 1 << 50, "data_only": False}], ids=["current index", "future index"])
@pytest.mark.parametrize("kind", IDLE_QUERIES)
def test_write_costs_the_same_with_idle_queries(kind, options):
    alone, cluster = WatchedCluster(), WatchedCluster()
    cluster.write(put("existing"))
    alone.write(put("existing"))
    outcomes = [cluster.block(IDLE_QUERIES[kind](number), **options) for number in range(1000)]
    cluster.evaluations.clear()
    assert lines_per_write(cluster) <= 1.1 * lines_per_write(alone)
    assert not cluster.evaluations
    assert not any(outcomes)


def test_write_costs_the_same_with_idle_streams():
    alone, cluster = WatchedCluster(), WatchedCluster()
    events_of(alone.leader)
    events = events_of(cluster.leader)
    filters = [EventFilter({TOPIC: frozenset({f"idle/{number}"})}, ANY) for number in range(500)]
    filters += [EventFilter({ANY: frozenset({ANY})}, f"team-{number}") for number in range(500)]
    streams = [Stream(events, wanted) for wanted in filters]
    assert lines_per_write(cluster) <= 1.1 * lines_per_write(alone)
    assert not any(stream.wakeups for stream in streams)


def test_write_evaluates_each_affected_query_once():
    cluster = WatchedCluster()
    affected = [("get", "default", "app/db"), ("list", "default", "app/"), ("list", "*", "app/db")]
    others = [("get", "default", "app"), ("list", "default", "app/db/"), ("list", "other", "app/"), ("acl-tokens",)]
    outcomes = {query: cluster.block(query) for query in affected + others}
    cluster.evaluations.clear()
    for ineffective in (put("app/db", cas=7), delete_command("default", "app/db", None), register_command(0)):
        cluster.write(ineffective)
    cluster.write(put("app/db"))
    assert cluster.evaluations == dict.fromkeys(affected, 1)
    assert [query for query in outcomes if outcomes[query]] == affected


def test_restore_evaluates_every_query_and_leaves_it_indexed():
    cluster = WatchedCluster()
    cluster.write(put("existing"))
    queries = [make(0) for make in IDLE_QUERIES.values()]
    for query in queries:
        cluster.block(query, after=1 << 50)
    cluster.evaluations.clear()
    cluster.restore(cluster.archive())
    cluster.write(put("busy"))
    assert cluster.evaluations == dict.fromkeys(queries, 1)


def test_acl_command_evaluates_only_acl_queries():
    cluster = WatchedCluster()
    cluster.block(("list", "*", ""))
    cluster.block(("acl-tokens",))
    cluster.evaluations.clear()
    cluster.write(delete_policies_command(["absent"]))
    assert cluster.evaluations == {("acl-tokens",): 1}


def test_custom_state_machine_is_evaluated_after_every_write():
    cluster = WatchedCluster(lambda: Sessions(Variables()))
    cluster.write(put("idle"))
    cluster.block(("get", "default", "idle"))
    cluster.evaluations.clear()
    for _ in range(3):
        cluster.write(put("busy"))
    assert cluster.evaluations.total() == 3


def test_query_that_is_ahead_of_its_server_returns_when_the_server_passes_its_index():
    """A watch that moves to a lagging server waits like this for a state that's as new as its last read."""
    cluster = WatchedCluster()
    index = cluster.write(put("watched"))["index"]
    outcomes = cluster.block(("list", "default", "watched"), after=index + 2)
    for _ in range(2):
        cluster.write(put("other"))
    assert not outcomes
    cluster.write(put("other"))
    assert outcomes[0].value["index"] == index + 3


@pytest.mark.parametrize(
    "query",
    [("list", "default", "app/"), ("get", "default", "app/x"), ("list-since", "default", "app/")],
    ids=["watch of 0.5.0", "query", "watch"],
)
def test_rpc_query_returns_when_a_lagging_server_gets_the_one_unrelated_write_that_it_lacks(query):
    """A watch listed app/x, found it missing at the index of another write, and then moved to the lagging server."""
    cluster = WatchedCluster()
    lagging = cluster.followers[0]
    listed = cluster.write(put("app/x"))["index"]
    cluster.write(delete_command("default", "app/x", None))
    cluster.isolate(lagging)
    index = cluster.write(put("other"))["index"]
    earlier = (listed, 1) if query[0] == "list-since" else ()
    outcomes = cluster.block((*query, *earlier), lagging, after=index - 1, data_only=False)
    assert not outcomes
    cluster.heal(lagging)
    assert [outcome.value["index"] for outcome in outcomes] == [index]


def test_writes_elsewhere_cost_nothing_for_a_watch_or_an_existing_variable():
    cluster = WatchedCluster()
    index = cluster.write(put("watched"))["index"]
    for query in [("get", "default", "watched"), ("list-since", "default", "watched", index, 1)]:
        cluster.block(query, data_only=False)
    cluster.evaluations.clear()
    cluster.write(put("busy"))
    assert not cluster.evaluations


def test_watch_starts_to_wait_although_other_variables_changed_since_its_list():
    cluster = WatchedCluster()
    index = cluster.write(put("watched"))["index"]
    cluster.write(put("busy"))
    assert cluster.block(("list", "default", "watched"), after=index)  # as in Nomad
    outcomes = cluster.block(("list-since", "default", "watched", index, 1), after=index, data_only=False)
    cluster.write(put("busy"))
    assert not outcomes
    deleted = cluster.write(delete_command("default", "watched", None))["index"]
    assert outcomes[0].value == {"variables": [], "index": deleted}


def test_list_with_too_many_parts_counts_as_changed():
    variables = Variables()
    for index in range(2, MAX_COMPARED_PARTS + 3):
        variables.apply(index, put_command(f"team-{index}", "busy", {"key": "value"}, None, 0))
    assert variables.query(("list-since", "team-2", "idle", 2, 0))["index"] == 2
    assert variables.query(("list-since", "*", "idle", 2, 0))["index"] == index


def test_idle_stream_outlasts_the_buffer():
    cluster = WatchedCluster()
    machine = cluster.leader.machine
    stream = Stream(events_of(cluster.leader), EventFilter({TOPIC: frozenset({"rare"})}, ANY))
    stream.read()
    for index in range(10, 20 + MAX_BATCHES):
        machine.apply(index, put("busy"))
    machine.apply(20 + MAX_BATCHES, put("rare"))
    stream.read()
    assert [change.key for change in stream.received] == ["rare"]


@pytest.mark.parametrize("ending", ["change", "timeout", "disconnection"])
def test_finished_queries_leave_nothing_in_the_index(ending):
    cluster = WatchedCluster(max_query_wait_s=1)
    queries = [("get", "default", "key"), ("list", "*", "k"), ("list", "default", "k")]
    outcomes = [cluster.block(query, after=after) for query, after in zip(queries, [1, 1, 2], strict=True)]
    if ending == "change":
        cluster.write(put("key"))
    elif ending == "timeout":
        cluster.world.run(1.1)
    else:
        cluster.leader.node.clients_gone([outcome.append for outcome in outcomes])
    assert all(outcomes)
    assert not any(table for table in vars(cluster.leader.node.continuity.watches).values() if isinstance(table, dict))


def test_merged_query_of_a_custom_machine_is_woken():
    cluster = WatchedCluster(lambda: Sessions(Variables()))
    outcomes = cluster.block((MERGED, ("list", "*", ""), ("acl-access", "")))
    cluster.write(put("a"))
    assert [len(outcome.value["variables"]) for outcome in outcomes] == [1]


@pytest.mark.parametrize("parts", [(1,), 4 * (("acl-policies",),), ((MERGED,),), (("session", 1),)])
def test_invalid_merged_query_is_rejected(parts):
    with pytest.raises(InvalidRequest):
        WatchedCluster().leader.node.continuity.query((MERGED, *parts))
