"""Each check reports a bug that's injected into the servers or the client."""

import asyncio
import json
from dataclasses import replace

import pytest

from raftsim.bughunt.agent_swarm.oracle import results
from raftsim.bughunt.agent_swarm.oracle.lock_user import LOCK
from raftsim.bughunt.agent_swarm.oracle.variable_checks import Listing
from raftsim.bughunt.agent_swarm.oracle.variable_users import variable_url
from raftsim.bughunt.agent_swarm.oracle.writes import FORBIDDEN_ID, Write
from raftsim.client.client import Client
from raftsim.client.errors import Refused
from raftsim.client.server_choice import Connections
from raftsim.http import authorization, blocking_queries, outcome_errors
from raftsim.http.endpoints import event_stream, operator_raft, snapshot, variable_locks, variables
from raftsim.machine import sessions
from raftsim.machine.acl_permissions import Access
from raftsim.machine.variable_commands import release_command
from raftsim.machine.variables import Variables
from raftsim.raft.config import Config
from raftsim.raft.log import SnapshotMeta
from raftsim.raft.messages import Install
from raftsim.server import requests
from raftsim.server.membership_requests import MembershipRequests
from raftsim.server.node_view import NodeView
from raftsim.server.requests import Outcome, Query, ReadMembership
from raftsim.trace.events import DELIVER, Event
from tests.bughunt.agent_swarm.oracle.harness import KEY, SNAPSHOT, TOKEN, running

CONFIGURATION = "/v1/operator/raft/configuration"


@pytest.fixture
def inject(monkeypatch):
    """Replace a function with a bug, which gets the original function as its first argument."""

    def wrap(owner, name, bug):
        original = getattr(owner, name)
        monkeypatch.setattr(owner, name, lambda *args, **options: bug(original, *args, **options))

    return wrap


def isolate_follower(cluster):
    """Return the names of the leader and an isolated follower. Users only know the leader."""
    leader = cluster.world.leader()
    follower = next(name for name in cluster.world.names if name != leader)
    cluster.world.cut_links([(name, follower) for name in cluster.world.names if name != follower])
    cluster.oracle.addresses[:] = [leader]
    return leader, follower


def run_client(cluster):
    cluster.start("client", interval_s=0.05)
    cluster.world.run(1)


@pytest.mark.parametrize(("method", "target"), [("read", KEY), ("read_list", Listing("*", ""))])
def test_a_read_from_a_lagging_follower(inject, method, target):
    for module in (variables, blocking_queries):
        inject(module, "blocking_query", lambda _, query, *_rest: Query(query, stale=True))
    with running(3) as cluster:
        _, follower = isolate_follower(cluster)
        cluster.put()
        cluster.oracle.addresses[:] = [follower]
        cluster.script("http", lambda user: getattr(user, method)(target, stale=True))
        assert cluster.oracle.check() is None
        cluster.script("http", lambda user: getattr(user, method)(target, stale=False))
        cluster.assert_violates(results.LINEARIZABLE, "matches no state")


def test_a_stale_read_that_is_older_than_its_server(inject):
    with running() as cluster:
        old = cluster.put()
        cluster.put()
        inject(variables, "without_secrets", lambda *_: old)
        cluster.script("http", lambda user: user.read(KEY, stale=True))
        cluster.assert_violates(results.STALE_READS, old["Items"]["id"])


def test_an_acknowledged_delete_that_is_lost(inject):
    inject(variables, "delete_command", lambda build, namespace, _, cas: build(namespace, "other", cas))
    with running() as cluster:
        cluster.put()
        cluster.script("http", lambda user: user.write(Write("delete", KEY)))
        cluster.assert_violates(results.LINEARIZABLE, "returned success")


@pytest.mark.parametrize(
    ("conflicts", "check", "text"),
    [(False, results.REQUESTED_CHANGES, "should have been a conflict"), (True, results.LINEARIZABLE, "a conflict")],
)
def test_a_cas_bug_that_the_replay_shares(monkeypatch, conflicts, check, text):
    monkeypatch.setattr("raftsim.machine.variables._conflicts", lambda *_: conflicts)
    with running() as cluster:
        cluster.put(cas=0)
        cluster.put(cas=0)
        cluster.assert_violates(check, text)


def test_a_change_that_no_user_requested():
    with running() as cluster:
        cluster.put()
        cluster.request("DELETE", f"/v1/var/{KEY.path}")
        cluster.assert_violates(results.REQUESTED_CHANGES, "no user requested")


def test_a_refused_write_that_was_applied(inject):
    refusal = Outcome(requests.REFUSED, reason=requests.NO_LEADER)
    inject(variables, "variable_response", lambda *_: outcome_errors.failure_response(refusal))
    with running() as cluster:
        cluster.put()
        cluster.assert_violates(results.NO_EFFECT, "`refused`")


def test_a_retry_with_a_new_sequence_number(inject):
    async def twice(put, *args, **options):
        await put(*args, **options)
        return await put(*args, **options)

    inject(Client, "put", twice)
    with running() as cluster:
        run_client(cluster)
        cluster.assert_violates(results.EXACTLY_ONCE, "already applied")


def test_a_reused_session_id(inject):
    inject(sessions, "_hash", lambda *_: 7)
    with running() as cluster:
        run_client(cluster)
        run_client(cluster)
        cluster.assert_violates(results.SESSIONS, "same session ID")


def test_a_session_from_another_history(inject):
    inject(Connections, "send", lambda send, connections, request, _session: send(connections, request, None))
    with running() as cluster:
        run_client(cluster)
        cluster.rebuild()
        cluster.finish()
        cluster.assert_violates(results.SESSIONS, "didn't issue")


def test_a_client_that_gives_up_early(inject):
    async def give_up(*_, **_options):
        raise Refused(requests.NO_LEADER)

    inject(Client, "query", give_up)
    with running() as cluster:
        run_client(cluster)
        cluster.assert_violates(results.RETRIES, "no leader")


def test_a_lock_that_ends_early():
    async def release(context):
        lock_id = cluster.oracle.requested.leases[0].lock_id
        async with context.client() as client:
            await client.command(release_command(*LOCK, 1, lock_id))

    with running() as cluster:
        cluster.script("lock", lambda user: user.acquire())
        cluster.world.call(release)
        cluster.assert_violates(results.LEASES, "too soon")


def test_two_lock_holders(inject):
    def steal(acquire, machine, *args):
        machine.leases().clear()
        return acquire(machine, *args)

    inject(Variables, "_acquire", steal)
    with running() as cluster:
        for _ in range(2):
            cluster.script("lock", lambda user: user.acquire())
        cluster.assert_violates(results.LEASES, "should have been a conflict")


def test_a_rejected_renewal_of_a_valid_lease(inject):
    async def steps(user):
        await user.acquire()
        await asyncio.sleep(1)
        await user.renew()

    inject(variable_locks, "RenewLock", lambda build, namespace, path, _: build(namespace, path, "other"))
    variable_locks.RenewLock.value_of = requests.RenewLock.value_of
    with running() as cluster:
        cluster.script("lock", steps)
        cluster.assert_violates(results.LINEARIZABLE, "409")


def test_an_outdated_backup(inject):
    inject(snapshot, "ReadState", lambda build, _: build(stale=True))
    with running(3) as cluster:
        _, follower = isolate_follower(cluster)
        cluster.put()
        cluster.request("GET", SNAPSHOT, follower)
        cluster.assert_violates(results.BACKUPS, "matches no state")


@pytest.mark.parametrize(
    ("owner", "name", "bug", "text"),
    [
        (snapshot, "_min_index", lambda *_: 0, "fencing tokens can repeat"),
        (Variables, "_add_current_locks", lambda *_: (), f"{LOCK} is nothing"),
        (Variables, "_set_all", lambda set_all, self, index, rows: set_all(self, index, rows[1:]), f"{KEY} is nothing"),
        (snapshot, "_next", lambda *_: Outcome(requests.OK), "no restore was committed"),
    ],
)
def test_a_wrong_restore(inject, owner, name, bug, text):
    async def restore(user):
        # The oracle reads the archive first, so that only the restore has the bug.
        asyncio.get_running_loop().call_soon(inject, owner, name, bug)
        await user.send("PUT", f"{SNAPSHOT}?min_index=1000", body=archive)

    with running() as cluster:
        cluster.put()
        archive = cluster.request("GET", SNAPSHOT).body
        cluster.script("lock", lambda user: user.acquire())
        cluster.script("http", restore)
        cluster.assert_violates(results.RESTORES, text)


async def repeat_changes(watch, *args):
    async for change in watch(*args):
        yield change
        yield change


def in_one_slice(result):
    yield
    return result


@pytest.mark.parametrize(
    ("kind", "owner", "name", "bug", "text"),
    [
        ("watch", Client, "watch", repeat_changes, "isn't a committed state after"),
        (
            "stream",
            event_stream,
            "_visible",
            lambda _, batch, _access: in_one_slice(batch.index % 2 and batch),
            "skipped",
        ),
        ("stream", event_stream, "_line", lambda line, batch, locks: line(batch, locks=locks) * 2, "after index"),
        (
            "blocking",
            blocking_queries,
            "blocking_query",
            lambda _, query, *_rest: Query(query),
            "before its wait expired",
        ),
    ],
)
def test_a_wrong_watch(inject, kind, owner, name, bug, text):
    inject(owner, name, bug)
    with running() as cluster:
        cluster.start(kind, interval_s=0.05)
        for _ in range(4):
            cluster.world.run(0.2)
            cluster.put()
        cluster.assert_violates(results.WATCHES, text)


def test_a_request_that_is_served_without_a_token(inject):
    with running(acl=True) as cluster:
        inject(authorization, "_check_token", lambda *_: in_one_slice(None))
        cluster.request("GET", CONFIGURATION, token="")
        cluster.assert_violates(results.ACCESS, "without a valid token")


def test_a_write_that_is_applied_without_a_token(inject):
    with running(acl=True) as cluster:
        inject(authorization, "_check_token", lambda *_: in_one_slice(None))
        cluster.request("PUT", variable_url(KEY), body=json.dumps({"Items": {"id": FORBIDDEN_ID}}).encode(), token="")
        cluster.assert_violates(results.ACCESS, f"changed {KEY}")


def test_a_server_without_a_leader_may_accept_an_uncommitted_token(inject):
    with running(3, acl=True) as cluster:
        world = cluster.world
        cluster.rebuild()
        world.run(1)
        leader = world.leader()
        for name in set(world.names) - {leader}:
            world.disk(name).stall()
        body = json.dumps({"BootstrapSecret": TOKEN}).encode()
        assert cluster.request("PUT", "/v1/acl/bootstrap", leader, body=body).status != 200
        for name in world.names:
            world.crash(name)
        world.restart(leader)
        world.run(1)
        assert cluster.request("GET", f"{CONFIGURATION}?stale", leader).status == 200
        assert cluster.oracle.check() is None
        inject(authorization, "_check_token", lambda *_: in_one_slice(None))
        cluster.request("GET", f"{CONFIGURATION}?stale", leader, token="")
        cluster.assert_violates(results.ACCESS, "without a valid token")


def test_a_policy_that_allows_too_much(inject):
    with running(acl=True) as cluster:
        cluster.start("guest", interval_s=0.01)
        cluster.world.run(2)
        assert cluster.oracle.check() is None
        inject(Access, "variable", lambda allows, self, namespace, path, _: allows(self, namespace, path, "read"))
        cluster.world.run_until(lambda: cluster.oracle.truth.results.violation, 10)
        cluster.assert_violates(results.ACCESS, "guest/readable")


def test_a_valid_token_that_is_denied(inject):
    with running(acl=True) as cluster:
        inject(authorization, "request_secret", lambda *_: "")
        cluster.request("GET", CONFIGURATION)
        cluster.assert_violates(results.ACCESS, "was denied")


def test_an_outdated_configuration(inject):
    inject(operator_raft, "ReadMembership", lambda *_, **_options: ReadMembership(stale=True))
    with running(3) as cluster:
        leader, follower = isolate_follower(cluster)
        cluster.request("DELETE", f"/v1/operator/raft/peer?address={cluster.world.rpc_address(follower)}", leader)
        cluster.request("GET", f"{CONFIGURATION}?stale", follower)
        assert cluster.oracle.check() is None
        cluster.request("GET", CONFIGURATION, follower)
        cluster.assert_violates(results.MEMBERSHIP, "it should be")


@pytest.mark.parametrize(
    ("sent", "text"), [(ReadMembership(), "no removal"), (requests.RemovePeer(id="other"), "didn't find the peer")]
)
def test_a_wrong_response_to_a_removal(inject, sent, text):
    inject(operator_raft, "RemovePeer", lambda *_, **_options: sent)
    with running() as cluster:
        cluster.request("DELETE", f"/v1/operator/raft/peer?address={cluster.world.rpc_address('n1')}")
        cluster.assert_violates(results.MEMBERSHIP, text)


def test_a_transfer_that_succeeds_without_an_election(inject):
    def transfer():
        leader = cluster.world.leader()
        target = cluster.world.rpc_address(next(name for name in cluster.world.names if name != leader))
        assert cluster.request("PUT", f"/v1/operator/raft/transfer-leadership?address={target}", leader).status == 200
        cluster.world.run(0.2)

    with running(3) as cluster:
        transfer()
        assert cluster.oracle.check() is None
        inject(MembershipRequests, "transfer", lambda _, self, job, sent: self._finish_transfer(job, sent.address))
        transfer()
        cluster.assert_violates(results.MEMBERSHIP, "didn't step down")


def test_an_uncommitted_commit_index(inject):
    inject(NodeView, "status", lambda status, *args, **options: status(*args, **options) | {"commit_index": 99})
    with running() as cluster:
        cluster.request("GET", "/v1/raftsim/status")
        cluster.assert_violates(results.STATUS, "commit_index 99")


@pytest.mark.parametrize(("changes", "text"), [({"status": 500}, "undocumented error"), ({"body": b"{}"}, "malformed")])
def test_an_undocumented_response(inject, changes, text):
    inject(operator_raft, "json_response", lambda respond, *args: replace(respond(*args), **changes))
    with running() as cluster:
        cluster.request("GET", CONFIGURATION)
        cluster.assert_violates(results.RESPONSES, text)


def test_a_wiped_minority_that_bootstraps():
    with running(3) as cluster:
        cluster.world.wipe("n1")
        cluster.world.configure("n1", {"server.bootstrap_expect": 1, "server.server_join.retry_join": None})
        cluster.world.cut_links([("n2", "n1"), ("n3", "n1")])
        cluster.world.restart("n1")
        assert cluster.world.run_until(lambda: cluster.oracle.truth.results.violation, 30)
        cluster.assert_violates(results.BOOTSTRAP, "second cluster")


def test_a_snapshot_flood():
    chunk = Install(1, "n2", "n1", SnapshotMeta(5, 1, Config(), 1), 0, bytes(1 << 20), last=False)
    with running() as cluster:
        for _ in range(10):
            cluster.oracle.observe(Event(cluster.world.now, "n1", DELIVER, chunk))
        cluster.assert_violates(results.CATCH_UP, "of one snapshot")
