"""Compare the pure rules with a brute-force model of random clusters."""

from dataclasses import dataclass, replace
from itertools import combinations

from hypothesis import example, given, settings
from hypothesis import strategies as st

from raftsim.ops.why.diagnosis import Diagnosis, Health, diagnose
from raftsim.ops.why.findings import Cause, Confidence
from raftsim.ops.why.report import diagnosis_json
from raftsim.ops.why.watch import dump_survey
from raftsim.products.observation import Alarm, Member, Observation, Reachability, Round, Survey
from tests.depth import scaled
from tests.products.survey_json import load_survey

REACH = {"down": Reachability.REFUSED, "paused": Reachability.SILENT, "dark": Reachability.UNREACHABLE}
FAULTS = ("isolated", "foreign", *REACH)
EXAMPLES = settings(max_examples=scaled(200))


@dataclass(frozen=True)
class Model:
    """The truth about a cluster. Servers are numbered, and the voters come first."""

    conditions: tuple[str, ...]
    voter_count: int
    has_alarm: bool

    @property
    def working(self) -> set[int]:
        return {number for number, condition in enumerate(self.conditions) if condition == "ok"}

    def survives(self, failures: set[int]) -> bool:
        """Return whether some majority of the voters still works, by trying every majority."""
        majorities = combinations(range(self.voter_count), self.voter_count // 2 + 1)
        return any(set(majority) <= self.working - failures for majority in majorities)

    @property
    def leader(self) -> int | None:
        return min(self.working) if self.survives(set()) else None

    @property
    def writable(self) -> bool:
        return self.leader is not None and not self.has_alarm

    @property
    def tolerance(self) -> int:
        servers = range(len(self.conditions))
        safe_counts = [n for n in servers if all(self.survives(set(lost)) for lost in combinations(servers, n))]
        return max(safe_counts, default=0)

    def member(self, number: int) -> Member:
        host = f"192.0.2.{number + 1}"
        voter = number < self.voter_count
        return Member(id=f"id{number}", name=host, address=f"{host}:2", api_address=f"http://{host}:1", voter=voter)

    def observe(self, number: int, at_s: float) -> Observation:
        own, condition = self.member(number), self.conditions[number]
        if condition in REACH:
            return Observation(address=own.api_address, at_s=at_s, reach=REACH[condition])
        members = tuple(map(self.member, range(len(self.conditions))))
        leader = f"id{self.leader}" if condition == "ok" and self.leader is not None else ""
        if condition == "foreign":
            own = replace(own, id=f"new{number}", voter=True)
            members, leader = (own,), own.id
        return Observation(
            address=own.api_address,
            at_s=at_s,
            id=own.id,
            cluster_id=own.id if condition == "foreign" else "main",
            members=members,
            leader=leader,
            is_leader=leader == own.id,
            commit_index=9,
            last_index=9,
            leader_contact_s=0.05 if leader else 30.0,
            alarms=(Alarm(name="NOSPACE", raised_by="", out_of_space=True),) * (self.has_alarm and condition == "ok"),
        )

    def survey(self, queried: list[int]) -> Survey:
        """Observe only the queried servers. Raft ports respond unless the process doesn't."""
        ports = {
            self.member(n).address: REACH.get(condition, Reachability.OK) for n, condition in enumerate(self.conditions)
        }
        rounds = (
            Round(observations=tuple(self.observe(number, at_s) for number in queried), ports=ports)
            for at_s in (0.1, 3.0, 6.0)
        )
        return Survey(product="etcd", rounds=tuple(rounds))


@st.composite
def clusters(draw: st.DrawFn) -> tuple[Model, list[int], int]:
    """Draw a cluster, an order of its servers, and how many of them are queried."""
    # Hypothesis favors first choices and small numbers, so those stand for a typical cluster with few faults.
    size = draw(st.sampled_from([5, 3, 7, 4, 6, 2, 1]))
    non_voters = draw(st.just(0) | st.integers(0, size - 1))
    fault_count = draw(st.integers(0, size // 2) | st.integers(0, size))
    faults = [draw(st.sampled_from(FAULTS)) for _ in range(fault_count)]
    conditions = draw(st.permutations(faults + ["ok"] * (size - fault_count)))
    model = Model(tuple(conditions), size - non_voters, has_alarm=draw(st.sampled_from([False] * 4 + [True])))
    return model, list(draw(st.permutations(range(size)))), draw(st.integers(1, size))


def named(diagnosis: Diagnosis, model: Model) -> set[int]:
    """Return the servers that appear in any finding."""
    keys = {key for finding in diagnosis.findings for key in finding.servers}
    numbers = range(len(model.conditions))
    return {n for n in numbers if keys & {f"id{n}", f"new{n}", model.member(n).api_address}}


def shows_the_cluster(model: Model, queried: list[int]) -> bool:
    """Return whether a queried server lists the members. Otherwise, a foreign server is all that can be seen."""
    return any(model.conditions[number] in ("ok", "isolated") for number in queried)


@EXAMPLES
@given(clusters())
@example((Model(("ok", "isolated"), 2, has_alarm=False), [0, 1], 2))
def test_diagnosis_makes_no_false_claim(cluster: tuple[Model, list[int], int]) -> None:
    model, order, count = cluster
    diagnosis = diagnose(model.survey(order[:count]))
    for finding in diagnosis.findings:
        if named(replace(diagnosis, findings=(finding,)), model) & model.working:
            # When the only two voters can't reach each other, nothing shows which end of the link is broken.
            assert (model.voter_count, sorted(model.conditions)) == (2, ["isolated", "ok"])
            assert (finding.cause, finding.confidence) == (Cause.NETWORK, Confidence.SYMPTOM)
    if diagnosis.health is Health.HEALTHY:
        assert [model.conditions[number] for number in order[:count]] == ["foreign"] or count == len(model.working)
    if shows_the_cluster(model, order[:count]):
        assert diagnosis.writable in (None, model.writable)
        assert diagnosis.tolerance in (None, model.tolerance)


@EXAMPLES
@given(clusters())
def test_diagnosis_is_exact_when_all_servers_are_queried(cluster: tuple[Model, list[int], int]) -> None:
    model, order, _ = cluster
    diagnosis = diagnose(model.survey(order))
    assert (diagnosis.health is Health.HEALTHY) == (
        model.conditions == ("foreign",) or (model.writable and len(model.working) == len(order))
    )
    if model.writable and model.conditions.count("foreign") <= len(order) // 2:
        assert (diagnosis.writable, diagnosis.tolerance) == (True, model.tolerance)
        assert diagnosis_json(diagnosis, "", "")["Leader"] == f"id{model.leader}"
        assert named(diagnosis, model) == set(order) - model.working


@EXAMPLES
@given(clusters())
def test_adding_an_address_never_hides_a_finding(cluster: tuple[Model, list[int], int]) -> None:
    """More evidence can refine a symptom, but every server that was named stays named."""
    model, order, count = cluster
    fewer, more = diagnose(model.survey(order[:count])), diagnose(model.survey(order[: count + 1]))
    assert named(fewer, model) <= named(more, model)
    lasting = {finding.cause for finding in fewer.findings} & {Cause.SEVERAL_CLUSTERS, Cause.QUOTA, Cause.NO_QUORUM}
    assert lasting <= {finding.cause for finding in more.findings}


@given(clusters())
def test_health_is_independent_of_address_order(cluster: tuple[Model, list[int], int]) -> None:
    model, order, _ = cluster
    assert diagnose(model.survey(order)).health is diagnose(model.survey(sorted(order))).health


@given(clusters())
def test_survey_json_round_trip(cluster: tuple[Model, list[int], int]) -> None:
    model, order, _ = cluster
    assert load_survey(dump_survey(model.survey(order))) == model.survey(order)


def test_one_timeout_blames_no_server() -> None:
    healthy, paused = (Model(("ok", "ok", third), 3, has_alarm=False).survey([0, 1, 2]) for third in ("ok", "paused"))
    once = diagnose(replace(healthy, rounds=(*healthy.rounds[:2], paused.rounds[2])))
    twice = diagnose(replace(healthy, rounds=(healthy.rounds[0], *paused.rounds[1:])))
    assert (once.health, once.findings) == (Health.UNKNOWN, ())
    assert [(finding.cause, finding.servers) for finding in twice.findings] == [(Cause.PAUSED, ("id2",))]
