"""A command on a large class rarely encodes its state, and a simulation still finds each kind of bug in it."""

from collections import Counter
from contextlib import ExitStack, closing
from dataclasses import dataclass, field
from uuid import uuid4

import pytest
from hypothesis import Phase, given, settings

from raftsim.replicated import Call, Replicated, command, query
from raftsim.replicated.adapter import ClassAdapter
from raftsim.scenario import Cluster, InvariantBroken
from raftsim.server.compaction import Compaction
from raftsim.sim import skipped_snapshots
from raftsim.testing import ClusterStateMachine, clusters, simulate

LARGE = 100  # records of 1 kB
RARE = -1  # the only argument that triggers a bug
TIERS = pytest.mark.parametrize("tier", ["protocol", "agent"])


def records(count):
    return {f"record-{number}": "x" * 1000 for number in range(count)}


@dataclass
class Store(Replicated):
    texts: dict[str, str] = field(default_factory=dict)
    last: int = 0

    @command
    def resize(self, count: int) -> None:
        self.texts = records(count)

    @command(raises=ValueError)
    def put(self, number: int) -> int:
        if number == RARE:
            self.rare_put()
        else:
            self.last = number
        return self.result(number)

    @query
    def get(self, number: int) -> int:
        return self.last + number

    def rare_put(self):
        pass

    def result(self, number):
        return number


class RejectsLate(Store):
    def rare_put(self):
        self.last = RARE
        raise ValueError


class WritingQuery(Store):
    @query
    def get(self, number: int) -> int:
        if number == RARE:
            self.last = RARE
        return 0


class RandomValue(Store):
    def rare_put(self):
        self.texts["rare"] = str(uuid4())


class WrongType(Store):
    def rare_put(self):
        self.texts["rare"] = 1


class Unsavable(Store):
    def rare_put(self):
        self.texts["rare"] = object()


class HiddenResult(Store):
    """Number 1000 reads state outside the fields."""

    hidden = 0

    def rare_put(self):
        self.hidden = 1

    def result(self, number):
        return self.hidden if number == 1000 else number


class HiddenEffect(HiddenResult):
    def result(self, number):
        if number == 1000:
            self.texts["rare"] = str(self.hidden)
        return number


class HiddenType(HiddenResult):
    """Only a restored server stores a value of the wrong type."""

    def result(self, number):
        if number == 1000:
            self.texts["rare"] = "text" if self.hidden else None
        return number


class ResetByRestore(Store):
    def __post_init__(self):
        self.texts.pop("rare", None)

    def rare_put(self):
        self.texts["rare"] = "text"


class RefusedByRestore(ResetByRestore):
    def __post_init__(self):
        assert "rare" not in self.texts


@pytest.fixture(autouse=True)
def closed_clusters(monkeypatch):
    """Close each test's clusters, because simulated agents patch the whole process until then."""
    simulated = Cluster.simulated
    with ExitStack() as stack:
        monkeypatch.setattr(
            Cluster, "simulated", lambda *args, **options: stack.enter_context(closing(simulated(*args, **options)))
        )
        yield


@pytest.fixture
def no_checkpoints(monkeypatch):
    """Space the checkpoints as for a much larger state, so that a test's run ends before the first."""
    monkeypatch.setattr(skipped_snapshots, "_CHECKPOINT_BYTES_PER_COMMAND", 1)


@pytest.fixture
def work(monkeypatch):
    """Count the operations whose cost depends on the state's size."""
    counts = Counter()

    def counted(name, method):
        return lambda *arguments: counts.update([name]) or method(*arguments)

    for name in ("fingerprint", "snapshot", "restore"):
        monkeypatch.setattr(ClassAdapter, name, counted(name, getattr(ClassAdapter, name)))
    return counts


@pytest.fixture
def snapshots(monkeypatch):
    """List the indexes of the servers' snapshots."""
    indexes, begin = [], Compaction.begin
    monkeypatch.setattr(Compaction, "begin", lambda self, index: indexes.append(index) or begin(self, index))
    return indexes


def filled(machine, count):
    return lambda: machine(records(count))


def a_follower(cluster):
    return next(name for name in cluster.names if name != cluster.leader)


def put(cluster, numbers):
    leader = cluster.wait_for_leader()
    for number in numbers:
        cluster.send(Call(Store.put, number), within=5, via=leader).unwrap()


def past_early_checks(machine, *, grows=False, count=LARGE, **head):
    """Return a cluster with a large state, in which the next 60 calls to `put` get no check that takes a snapshot."""
    cluster = Cluster.simulated(machine=filled(machine, 0 if grows else count), **head)
    if grows:
        put(cluster, range(3))
        cluster.send(Call(Store.resize, count), within=5).unwrap()
    put(cluster, range(70))
    return cluster


@TIERS
@pytest.mark.parametrize("grows", [False, True])
@pytest.mark.parametrize("count", [LARGE, 4 * LARGE])
def test_commands_encode_a_constant_amount_of_a_large_state(tier, grows, count, work):
    cluster = past_early_checks(Store, grows=grows, tier=tier, count=count)
    work.clear()
    put(cluster, range(50))
    assert work.keys() == {"fingerprint"}
    assert work["fingerprint"] * count <= 2000
    cluster.finish()


def test_concurrent_commands_dont_restore_a_large_state(work):
    cluster = past_early_checks(Store)
    work.clear()
    for _ in range(2):
        for _ in range(25):
            cluster.attempt({"command": 'put {"number": 99}'}, wait=False)
        cluster.run(1)
    assert cluster.commit_index() > 120
    assert work.keys() == {"fingerprint"}


def test_commands_in_virtual_time_encode_a_constant_amount_of_a_large_state(work):
    async def main(cluster):
        for number in range(120):
            if number == 70:
                work.clear()
            (await cluster.call(Store.put, number)).unwrap()
        assert work.keys() == {"fingerprint"}
        assert work["fingerprint"] * LARGE <= 2000

    simulate(main, machine=filled(Store, LARGE))


@pytest.mark.parametrize(("count", "is_frequent"), [(1, True), (LARGE, False)])
def test_a_property_test_adapts_its_snapshots(count, is_frequent, snapshots):
    class Test(ClusterStateMachine):
        machine = staticmethod(filled(Store, count))

        def set_up(self):
            put(self.cluster, range(25))

    example = Test()
    example.start_cluster(cluster=example.cluster_for(seed=0, nodes=3, snapshot_threshold=2))
    example.teardown()
    assert bool(snapshots) == is_frequent


def test_a_query_takes_one_fingerprint_of_the_server_and_one_of_the_reference(work):
    cluster = past_early_checks(Store)
    for number in range(50):
        if number == 40:
            work.clear()
        cluster.send(Call(Store.get, 0)).unwrap()
    assert work == {"fingerprint": 2 * 10}


def test_a_small_state_takes_a_snapshot_every_ten_entries(snapshots):
    put(Cluster.simulated(machine=filled(Store, 60)), range(35))
    assert set(snapshots) == {10, 20, 30}


def test_a_large_state_still_compacts_its_log_and_adapts_when_it_shrinks(snapshots):
    cluster = Cluster.simulated(machine=filled(Store, 66))
    put(cluster, range(530))
    assert len(snapshots) == 3
    cluster.send(Call(Store.resize, 1)).unwrap()
    put(cluster, range(30))
    assert len(snapshots) >= 9


def test_snapshots_adapt_when_an_unchecked_call_shrinks_the_state(snapshots):
    cluster = past_early_checks(Store)
    for count in (LARGE, LARGE, 1):
        cluster.send(Call(Store.resize, count), within=5).unwrap()
    put(cluster, range(20))
    assert snapshots


@pytest.mark.parametrize(
    "head",
    [
        {"cluster": {"snapshot": {"threshold": 10}}},
        {"settings": {"snapshot_threshold_entries": 10}},
        {"previous_machine": filled(Store, LARGE)},
    ],
)
def test_snapshots_that_dont_adapt(head, snapshots):
    put(Cluster.simulated(machine=filled(Store, LARGE), **head), range(25))
    assert set(snapshots) == {10, 20}


def test_adaptive_snapshots_require_a_machine():
    with pytest.raises(ValueError, match="'adaptive' snapshots require"):
        Cluster.simulated(cluster={"snapshot": {"adaptive": True}})


def test_a_run_notes_its_skipped_snapshots():
    lines = []
    past_early_checks(Store, on_output=lines.append).finish()
    assert any("fewer snapshots" in line.text for line in lines)


@pytest.mark.parametrize("grows", [False, True])
@pytest.mark.parametrize(
    ("machine", "method", "message"),
    [(RejectsLate, Store.put, "changed the state before it raised"), (WritingQuery, Store.get, "changed the state")],
)
def test_a_change_is_found_before_the_next_command_can_overwrite_it(machine, method, message, grows):
    cluster = past_early_checks(machine, grows=grows)
    for _ in range(5):
        cluster.send(Call(Store.get, 0)).unwrap()
    put(cluster, [7])
    with pytest.raises(InvariantBroken, match=f"{message}.*: last is -1 instead of 7"):
        cluster.send(Call(method, RARE))


@TIERS
@pytest.mark.parametrize("grows", [False, True])
@pytest.mark.parametrize(
    ("machine", "message"),
    [
        (RandomValue, r"texts\['rare'\] is .*the same commands produce different states"),
        (WrongType, "Expected `str`"),
        (Unsavable, "can't be stored"),
    ],
)
@pytest.mark.usefixtures("no_checkpoints")
def test_the_end_of_a_run_finds_the_command_that_left_a_wrong_state(machine, message, grows, tier):
    cluster = past_early_checks(machine, grows=grows, tier=tier)
    put(cluster, [RARE, *range(15)])
    with pytest.raises(InvariantBroken, match=f"""after 'put {{"number":-1}}'.*{message}"""):
        cluster.finish()


@TIERS
@pytest.mark.parametrize("machine", [RandomValue, WrongType, Unsavable, RefusedByRestore])
def test_a_checkpoint_finds_a_wrong_value_before_the_run_ends(machine, tier):
    cluster = past_early_checks(machine, tier=tier)
    with pytest.raises(InvariantBroken, match=r"""after 'put {"number":-1}'"""):
        put(cluster, [RARE, *range(15)])
    cluster.close()


@pytest.mark.hypothesis
@pytest.mark.usefixtures("no_checkpoints")
def test_an_example_that_never_calls_verify_still_compares_its_states():
    @settings(phases=[Phase.generate], database=None, deadline=None)
    @given(clusters(filled(RandomValue, LARGE), nodes=3))
    def example(cluster):
        put(cluster, [*range(25), RARE, 0])

    with pytest.raises(InvariantBroken, match="different states"):
        example()


@pytest.mark.parametrize("machine", [RandomValue, WrongType])
def test_a_fixed_threshold_finds_a_wrong_value_that_is_later_deleted(machine):
    cluster = past_early_checks(machine, cluster={"snapshot": {"threshold": 10}})
    with pytest.raises(InvariantBroken, match="snapshot"):
        [put(cluster, [RARE, *range(15)]), cluster.send(Call(Store.resize, LARGE)), cluster.finish()]


def restart(cluster, name):
    cluster.kill(name)
    put(cluster, [RARE, *range(15)])
    cluster.restart(name)


def isolate(cluster, name):
    cluster.isolate(name)
    put(cluster, [RARE, *range(15)])
    cluster.heal()


@TIERS
@pytest.mark.parametrize("outage", [restart, isolate])
@pytest.mark.parametrize(
    ("machine", "message"), [(HiddenResult, "returned 0 instead of 1 for"), (HiddenEffect, "differs .* after")]
)
def test_a_server_that_missed_a_skipped_snapshot_loses_what_isnt_in_the_fields(machine, message, outage, tier):
    cluster = past_early_checks(machine, tier=tier)
    follower = a_follower(cluster)
    outage(cluster, follower)
    cluster.run(5)
    with pytest.raises(InvariantBroken, match=f"""{follower} {message} 'put {{"number":1000}}'.*snapshot is missing"""):
        [put(cluster, [1000, *range(15)]), cluster.finish()]


def test_an_earlier_burst_doesnt_make_an_outage_look_like_a_followers_usual_lag():
    cluster = Cluster.simulated(machine=filled(HiddenResult, LARGE))
    cluster.wait_for_leader()
    for _ in range(25):
        cluster.attempt({"command": 'put {"number": 99}'}, wait=False)
    put(cluster, range(45))
    isolate(cluster, a_follower(cluster))
    cluster.run(5)
    with pytest.raises(InvariantBroken, match="returned 0 instead of 1"):
        put(cluster, [1000, 0, 0])


@pytest.mark.parametrize("has_checkpoints", [False, True])
@pytest.mark.parametrize(
    ("machine", "message"),
    [
        (HiddenType, "its state can't be saved.*snapshot is missing"),
        (ResetByRestore, r"after 'put {.number.:-1}'.*texts would be restored with another value"),
    ],
)
def test_a_difference_that_only_a_snapshot_shows_is_found(machine, message, has_checkpoints, request):
    if not has_checkpoints:
        request.getfixturevalue("no_checkpoints")
    cluster = past_early_checks(machine)
    restart(cluster, a_follower(cluster))
    with pytest.raises(InvariantBroken, match=message):
        [cluster.run(5), put(cluster, [1000, *range(15)]), has_checkpoints or cluster.finish()]


@pytest.mark.usefixtures("no_checkpoints")
def test_a_wrong_state_is_found_before_a_restart_discards_it():
    cluster = past_early_checks(HiddenEffect)
    follower = a_follower(cluster)
    restart(cluster, follower)
    cluster.run(5)
    put(cluster, [1000, *range(15)])
    cluster.kill(follower)
    with pytest.raises(InvariantBroken, match="snapshot is missing"):
        [cluster.restart(follower), cluster.run(1)]


@TIERS
def test_a_correct_class_passes_after_outages(tier):
    cluster = past_early_checks(Store, tier=tier)
    for outage in (restart, isolate):
        outage(cluster, a_follower(cluster))
        cluster.run(5)
        put(cluster, range(3))
        cluster.verify()
    assert cluster.send(Call(Store.get, 0)).unwrap() == 2
    cluster.finish()
