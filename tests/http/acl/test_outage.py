"""A server without a leader checks tokens against its log, for the routes that describe the servers."""

from collections import Counter
from random import Random
from uuid import UUID

import pytest

from raftsim.machine import acl_commands
from raftsim.machine.acl_records import PREFIX, digest
from raftsim.raft.log import COMMAND, Entry
from raftsim.server import acl_replay
from raftsim.server.operator_restore import restore_steps
from raftsim.server.requests import ReadState
from raftsim.trace.events import APPLY, WRITE
from tests.depth import scaled
from tests.http.acl.simulated import SimulatedAclCluster

CONFIGURATION = "/v1/operator/raft/configuration?stale"
SELF = "/v1/agent/self"
MEMBERS = "/v1/agent/members"
READER = 'agent { policy = "read" }\nnode { policy = "read" }'
NOTHING = 'namespace "default" { policy = "read" }'
DEMOTION = {"Type": "client", "Policies": ["none"]}


@pytest.fixture
def cluster():
    return SimulatedAclCluster()


def world_of(cluster):
    return cluster.target._world


def take_snapshot(cluster):
    node = world_of(cluster).hosts[cluster.leader].node
    node.compaction.begin(node.applied_index)
    cluster.pass_time(0.5)


def lose_followers(cluster):
    """Crash the followers, so that the leader's next entries stay uncommitted."""
    for name in world_of(cluster).names:
        if name != cluster.leader:
            world_of(cluster).crash(name)


def restart_alone(cluster):
    world = world_of(cluster)
    cluster.pass_time(0.1)
    for name in world.alive:
        world.crash(name)
    world.restart(cluster.leader)


def status(cluster, path, token):
    return cluster.ask("GET", path, token=token["SecretID"]).status


def management_token(cluster):
    return cluster.ask("PUT", "/v1/acl/token", {"Type": "management"}).json


def propose(cluster, command):
    """Append a command to the leader's log, without the token check that would need a quorum."""
    host = world_of(cluster).hosts[cluster.leader]
    host.run_external(lambda: host.node.raft.propose(command, COMMAND))
    host.node.clock.schedule_turn()


@pytest.mark.parametrize("has_snapshot", [False, True])
@pytest.mark.parametrize("path", [CONFIGURATION, SELF, MEMBERS])
def test_crashed_survivor_describes_the_servers(cluster, path, has_snapshot):
    if has_snapshot:
        take_snapshot(cluster)
    restart_alone(cluster)
    assert cluster.ask("GET", path).status == 200
    assert cluster.ask("GET", path, token="").status == 500


@pytest.mark.parametrize(
    ("method", "path"),
    [
        ("GET", "/v1/vars?stale"),
        ("GET", "/v1/operator/snapshot?stale"),
        ("GET", "/v1/acl/tokens?stale"),
        ("GET", "/v1/operator/raft/configuration"),
        ("DELETE", "/v1/operator/raft/peer?stale&id=n2"),
        ("PUT", "/v1/agent/force-leave?node=n2.global"),
    ],
)
def test_other_requests_still_wait(cluster, method, path):
    restart_alone(cluster)
    assert cluster.ask(method, path).status == 500


def test_client_token_has_only_the_permissions_of_its_policies_and_roles(cluster):
    cluster.policy("reader", READER)
    role = cluster.ask("PUT", "/v1/acl/role", {"Name": "readers", "Policies": [{"Name": "reader"}]}).json
    tokens = [cluster.token("reader"), cluster.token(Roles=[{"ID": role["ID"]}]), cluster.token("later")]
    cluster.policy("later", READER)
    cluster.policy("reader", f"{READER}\n{NOTHING}")
    restart_alone(cluster)
    cluster.pass_time(0.1)
    for token in tokens:
        assert [status(cluster, path, token) for path in (SELF, MEMBERS, CONFIGURATION)] == [200, 200, 500]


def test_anonymous_policy_applies(cluster):
    cluster.policy("anonymous", READER)
    restart_alone(cluster)
    assert cluster.ask("GET", SELF, token="").status == 200


def test_expired_token_is_rejected(cluster):
    token = cluster.ask("PUT", "/v1/acl/token", {"Type": "management", "ExpirationTTL": "30s"}).json
    restart_alone(cluster)
    assert status(cluster, CONFIGURATION, token) == 200
    cluster.pass_time(30)
    assert status(cluster, CONFIGURATION, token) == 500


@pytest.mark.parametrize("crashes", [False, True])
@pytest.mark.parametrize("has_snapshot", [False, True])
@pytest.mark.parametrize("change", ["delete token", "detach role", "delete role", "delete policy", "add deny"])
def test_uncommitted_change_revokes_access(cluster, change, has_snapshot, crashes):
    cluster.policy("reader", READER)
    cluster.policy("template", 'agent { policy = "deny" }')
    role = cluster.ask("PUT", "/v1/acl/role", {"Name": "readers", "Policies": [{"Name": "reader"}]}).json
    token = cluster.token("future", Roles=[{"ID": role["ID"]}])
    deny = world_of(cluster).hosts[cluster.leader].node.layers.acl.query(("acl-policy", "template"))["rules"]
    commands = {
        "delete token": acl_commands.delete_command([token["AccessorID"]]),
        "detach role": acl_commands.update_command(token["AccessorID"], "", "client", ["future"], is_global=False),
        "delete role": acl_commands.delete_policies_command([f"role-{role['ID']}"]),
        "delete policy": acl_commands.delete_policies_command(["reader"]),
        "add deny": acl_commands.put_policy_command("future", "", "", deny),
    }
    if has_snapshot:
        take_snapshot(cluster)
    assert status(cluster, SELF, token) == 200
    lose_followers(cluster)
    propose(cluster, commands[change])
    if crashes:
        restart_alone(cluster)
    else:
        cluster.pass_time(5)

    reply = cluster.ask("GET", SELF, token=token["SecretID"])
    assert reply.status == 500
    assert "may revoke" in reply.text
    assert cluster.ask("GET", SELF).status == 200


@pytest.mark.parametrize("first_type", ["management", "client"])
def test_uncommitted_creation_does_not_revive_a_deleted_token(cluster, first_type):
    policies = ["nothing"] if first_type == "client" else []
    token = cluster.ask("PUT", "/v1/acl/token", {"Type": first_type, "Policies": policies}).json
    cluster.delete(token)
    lose_followers(cluster)
    copy = acl_commands.Token(token["AccessorID"], token["SecretID"], "", "management", (), False, 1)  # noqa: FBT003
    propose(cluster, acl_commands.add_command(copy))
    restart_alone(cluster)
    assert status(cluster, CONFIGURATION, token) == 500


def test_rejected_bootstrap_in_the_log_grants_nothing(cluster):
    """Anyone can send a bootstrap request with a secret, and only applying it shows that it's rejected."""
    accessor, secret = str(UUID(int=1)), str(UUID(int=2))
    propose(cluster, acl_commands.bootstrap_command(0, accessor, secret, 1))
    restart_alone(cluster)
    assert status(cluster, CONFIGURATION, {"SecretID": secret}) == 500
    assert cluster.ask("GET", CONFIGURATION).status == 200


def test_reset_after_a_restore_uses_the_indexes_that_clients_see(cluster):
    world = world_of(cluster)
    state = list(world.request(cluster.leader, ReadState()).value.parts)
    restore = world.restore(cluster.leader, state, saved_index=1000)
    cluster.pass_time(1)
    assert restore.outcome.ok
    node = world.hosts[cluster.leader].node
    assert node.continuity.offset > 0
    secrets = [str(UUID(int=number)) for number in (1, 2)]
    for secret in secrets:
        reset_index = node.layers.acl.query(("acl-bootstrap",))["index"]
        propose(cluster, acl_commands.bootstrap_command(reset_index, secret, secret, 1))
        cluster.pass_time(0.1)
    restart_alone(cluster)
    assert [status(cluster, CONFIGURATION, {"SecretID": secret}) for secret in secrets] == [200, 200]


@pytest.mark.parametrize(("is_finished", "expected"), [(False, 200), (True, 500)])
def test_only_the_last_step_of_a_restore_may_revoke_tokens(cluster, is_finished, expected):
    world = world_of(cluster)
    state = list(world.request(cluster.leader, ReadState()).value.parts)
    token = management_token(cluster)
    steps = restore_steps([b"".join(state)], saved_index=0)
    part = steps.send(world.request(cluster.leader, next(steps)))
    announcement = steps.send(world.request(cluster.leader, part))
    end = steps.send(world.request(cluster.leader, announcement))
    lose_followers(cluster)
    if is_finished:
        world.submit(cluster.leader, end)
    restart_alone(cluster)
    assert status(cluster, CONFIGURATION, token) == expected


def test_wiped_server_does_not_trust_the_start_of_the_leaders_log(cluster):
    world = world_of(cluster)
    token = management_token(cluster)
    cluster.delete(token)
    world.crash(cluster.follower)
    world.wipe(cluster.follower)
    world.restart(cluster.follower)
    replies = []
    for _ in range(100):
        replies.append(cluster.begin("GET", CONFIGURATION, token=token["SecretID"], via=cluster.follower))
        cluster.pass_time(0.005)
    cluster.pass_time(6)
    assert {reply.status for (reply,) in replies} == {403}


def test_server_with_a_leader_waits_to_catch_up(cluster):
    """The leader has a deletion that this server's disk lacks."""
    world = world_of(cluster)
    token = management_token(cluster)
    cluster.pass_time(0.5)
    world.crash(cluster.follower)
    cluster.delete(token)
    world.restart(cluster.follower)
    node = world.hosts[cluster.follower].node
    assert world.run_until(lambda: node.raft.leader is not None, 10)
    assert node.view.acl_replay() is None
    assert cluster.ask("GET", CONFIGURATION, token=token["SecretID"], via=cluster.follower).status == 403


def test_long_log_is_replayed_in_slices_without_changing_the_state(cluster):
    acl = world_of(cluster).hosts[cluster.leader].node.layers.acl
    query = ("acl", digest(cluster.management))
    deletion = acl_commands.delete_command([acl.query(query)["token"]["accessor"]])
    entries = [Entry(1, COMMAND, b"write")] * (10 * acl_replay.SCAN_SLICE) + [Entry(1, COMMAND, deletion)]

    def allows(lookup):
        yield from ()
        return lookup["token"] is not None

    assert len(list(acl_replay.AclReplay(acl.copy(), 1, entries).check(query[1], allows))) > 10
    assert acl.query(query)["token"] is not None


class RandomChanges:
    """Creates tokens and takes their access away, while servers crash and their disks stall."""

    def __init__(self, seed):
        self.rng = Random(seed)
        self.committed = {}  # entries by index
        self.tokens = {}  # every token that a leader has proposed, by accessor
        snapshot = {"threshold": self.rng.choice([3, 10, 10_000]), "trailing": self.rng.choice([0, 5])}
        self.cluster = SimulatedAclCluster(seed=seed, observers=[self._observe], snapshot=snapshot)
        self.world = world_of(self.cluster)

    def _observe(self, event):
        if event.kind == APPLY:
            index, entry = event.subject
            self.committed[index] = entry
        elif event.kind == WRITE:
            for entry in filter(is_acl_command, event.subject.entries):
                match acl_commands.decode(entry.data):
                    case (acl_commands.ADD | acl_commands.CREATE, accessor, secret, _, kind, policies, *_):
                        token = {"AccessorID": accessor, "SecretID": secret, "Type": kind, "Policies": policies}
                        self.tokens[accessor] = token

    def run(self):
        rng, world = self.rng, self.world
        for _ in range(rng.randint(10, 40)):
            for name in world.names:
                if not world.is_up(name) and rng.random() < 0.5:
                    world.restart(name)
            if world.run_until(lambda: world.leader() is not None, 3):
                self._change(world.leader())
            world.run(rng.uniform(0, 0.02))
            name = rng.choice(world.names)
            if world.is_up(name) and rng.random() < 0.15:
                rng.choice([world.crash, world.stop, lambda name: world.disk(name).stall(0.05)])(name)
        self._change_during_outage()

    def _change(self, via):
        rng = self.rng
        if not self.tokens or rng.random() < 0.5:
            self._create_token(via)
            return
        token = rng.choice(list(self.tokens.values()))
        path = "/v1/acl/token/" + token["AccessorID"]
        if rng.random() < 0.5:
            self.cluster.begin("DELETE", path, via=via)
        elif token["Type"] == "management":
            self.cluster.begin("PUT", path, {"AccessorID": token["AccessorID"], **DEMOTION}, via=via)
        else:
            self._put_policy(token["Policies"][0], NOTHING, via)

    def _create_token(self, via):
        if self.rng.random() < 0.5:
            self.cluster.begin("PUT", "/v1/acl/token", {"Type": "management"}, via=via)
            return
        policy = f"p{self.rng.getrandbits(32)}"
        self._put_policy(policy, READER, via)
        self.cluster.begin("PUT", "/v1/acl/token", {"Type": "client", "Policies": [policy]}, via=via)

    def _put_policy(self, name, rules, via):
        self.cluster.begin("PUT", f"/v1/acl/policy/{name}", {"Name": name, "Rules": rules}, via=via)

    def _change_during_outage(self):
        """Cut the network in the middle of some changes, and crash most servers soon afterward."""
        rng, world = self.rng, self.world
        leader = world.leader()
        for _ in range(4 if leader else 0):
            self._change(leader)
            world.run(rng.uniform(0, 0.001))
        world.run(rng.uniform(0, 0.004))
        world.partition([name] for name in world.names)
        for name in world.alive:
            world.run(rng.uniform(0, 0.001))
            if rng.random() < 0.8:
                world.crash(name)
        for name in world.names:
            if not world.is_up(name):
                world.restart(name)
        world.run(5)

    def stored_changes(self, name):
        """Return a disk's changes as (subject, effect, is_committed), and whether it has a snapshot."""
        disk = self.world.hosts[name].disk.restored()
        snapshot_index = disk.snapshot.index if disk.snapshot else 0
        entries = dict(enumerate(disk.entries, disk.base_index + 1))
        entries |= {index: entry for index, entry in self.committed.items() if index <= snapshot_index}
        changes = []
        for index, entry in sorted(entries.items()):
            if is_acl_command(entry):
                command = acl_commands.describe(entry.data)
                is_committed = self.committed.get(index) == entry
                changes.append((*subject_and_effect(command), is_committed))
        return changes, disk.snapshot is not None


def is_acl_command(entry):
    return entry.kind == COMMAND and entry.data.startswith(PREFIX)


def subject_and_effect(command):
    match command["Kind"]:
        case acl_commands.ADD | acl_commands.CREATE | acl_commands.BOOTSTRAP:
            return command["Accessor"], "token"
        case acl_commands.UPDATE:
            return command["Accessor"], "weakened"
        case acl_commands.DELETE:
            return command["Accessors"][0], "deleted"
    return command["Name"], "policy" if command["Text"] == READER else "weakened"


def check_survivors(seed, seen):
    run = RandomChanges(seed)
    run.run()
    for name in run.world.names:
        changes, has_snapshot = run.stored_changes(name)
        for token in run.tokens.values():
            subjects = (token["AccessorID"], *token["Policies"])
            own = [(effect, committed) for subject, effect, committed in changes if subject in subjects]
            losses = [change for change in own if change[0] in ("deleted", "weakened")]
            is_complete = len(own) == len(subjects)
            path = CONFIGURATION if token["Type"] == "management" else SELF
            is_accepted = run.cluster.ask("GET", path, token=token["SecretID"], via=name).status == 200
            assert is_accepted == (is_complete and not losses), (seed, name, token, own)
            if is_accepted:
                seen["untouched", token["Type"], has_snapshot] += 1
            seen.update(losses[:1])


def test_survivors_of_random_crashes_accept_exactly_the_tokens_on_their_disks():
    seen = Counter()
    for seed in range(scaled(60, at_least=12)):
        check_survivors(seed, seen)
    untouched = {("untouched", kind, snapshot) for kind in ("management", "client") for snapshot in (False, True)}
    revoked = {(effect, committed) for effect in ("deleted", "weakened") for committed in (False, True)}
    assert set(seen) == untouched | revoked
