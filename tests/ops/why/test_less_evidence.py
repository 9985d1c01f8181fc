"""Removing an address, a field, or a permission from a real survey never makes the verdict better or unfair.

This can't hold for a fault in a server outside the configuration. Without that server's address and gossip entry, the
survey is identical to a healthy cluster's.
"""

from collections.abc import Callable, Collection
from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from raftsim.ops.plan.cluster_state import initial_state
from raftsim.ops.why.diagnosis import Diagnosis, Health, diagnose
from raftsim.ops.why.query_cluster import describe_cluster
from raftsim.ops.why.report import remarks
from raftsim.products.merge_outputs import merge
from raftsim.products.observation import Member, Observation, Reachability, Source, Survey, host_in
from raftsim.scenario.language.load import parse
from tests.depth import scaled
from tests.ops.why.recordings import NAMES, edited, recorded
from tests.products.saved import scenario_of

Removal = Callable[[Observation], Observation | None]
OPTIONAL_FIELDS = (
    "commit_index",
    "gossip",
    "heartbeat_counts",
    "heartbeat_s",
    "last_index",
    "leader_contact_s",
    "log_indexes",
    "main_loop_active",
    "neighbors",
    "read_confirmed",
    "report",
    "term",
    "timings",
    "version",
)


def without(*names: str) -> Removal:
    return lambda seen: replace(seen, **{name: getattr(Observation(address=""), name) for name in names})


def blocked(reach: Reachability) -> Removal:
    """The user doesn't give the address, and a firewall blocks it when it's discovered."""
    return lambda seen: Observation(address=seen.address, source=Source.LISTED, at_s=seen.at_s, reach=reach)


def without_autopilot(seen: Observation) -> Observation:
    return replace(seen, log_indexes={}, report=seen.report and replace(seen.report, followers=()))


def without_token(seen: Observation) -> Observation:
    if not seen.responded:
        return seen
    peers = tuple(Member(address=member.address) for member in seen.members)
    anonymous = Observation(address=seen.address, source=seen.source, at_s=seen.at_s, denied="403", members=peers)
    return replace(anonymous, leader=seen.leader, is_leader=seen.is_leader, cluster_id=seen.cluster_id)


REMOVALS: dict[str, Removal] = {
    "address": lambda _: None,
    "rejected address": blocked(Reachability.REFUSED),
    "filtered address": blocked(Reachability.UNREACHABLE),
    "time": lambda seen: Observation(address=seen.address, source=seen.source, reach=Reachability.UNKNOWN),
    "agent permission": without("term", "commit_index", "last_index", "leader_contact_s"),
    "metrics permission": without("gossip", "heartbeat_counts", "main_loop_active", "metrics_interval", "timings"),
    "autopilot permission": without_autopilot,
    **{name: without(name) for name in OPTIONAL_FIELDS},
}


def reduced(survey: Survey, removal: str, addresses: Collection[str]) -> Survey:
    return edited(survey, lambda seen: REMOVALS[removal](seen) if seen.address in addresses else seen)


def with_filtered_ports(survey: Survey) -> Survey:
    rounds = (replace(past, ports=dict.fromkeys(past.ports, Reachability.UNREACHABLE)) for past in survey.rounds)
    return replace(survey, rounds=tuple(rounds))


def behind_firewall(survey: Survey, addresses: Collection[str]) -> Survey:
    """Drop every packet from this machine to these servers, while the others stay reachable."""
    hosts = set(map(host_in, addresses))
    rounds = []
    for past in reduced(survey, "filtered address", addresses).rounds:
        filtered = {address: Reachability.UNREACHABLE for address in past.ports if host_in(address) in hosts}
        rounds.append(replace(past, ports=past.ports | filtered))
    return replace(survey, rounds=tuple(rounds))


def addresses_in(survey: Survey) -> list[str]:
    return [seen.address for seen in survey.rounds[-1].observations]


def accused(diagnosis: Diagnosis) -> set[str]:
    """Return the Raft addresses of the members that any finding lists."""
    keys = {key for finding in diagnosis.findings for key in finding.servers}
    return {server.member.address for server in diagnosis.case.cluster.members if server.key in keys}


def check_verdict(full: Diagnosis, partial: Diagnosis) -> None:
    assert partial.health is not Health.HEALTHY or full.health is Health.HEALTHY
    assert {full.writable, partial.writable} != {True, False}
    assert (partial.tolerance or 0) <= (full.tolerance or 0)
    assert accused(partial) <= accused(full)
    if partial.health is Health.UNKNOWN and partial.seen_from:
        assert partial.findings or remarks(partial)


def check_model(diagnosis: Diagnosis) -> None:
    """A plan is only safe if it's safe without the servers whose state is unknown, so those don't count."""
    if not diagnosis.has_members:
        return
    model = parse(scenario_of(merge([describe_cluster(diagnosis)])), "").cluster
    start = initial_state(model)
    if diagnosis.tolerance is not None:
        assert start.tolerance <= diagnosis.tolerance
    elif diagnosis.writable:
        assert model.assumed_up or model.assumed_voters or start.tolerance <= 0
    elif len(start.voters) > 1 and model.membership_known:  # otherwise, `plan` can't tell
        assert replace(start, down=start.down | set(model.assumed_up)).tolerance < 0


@pytest.mark.parametrize("name", NAMES)
@pytest.mark.sampled(4)
def test_each_removal(name: str) -> None:
    survey = recorded(name)
    full, addresses = diagnose(survey), addresses_in(survey)
    check_model(full)
    check_verdict(full, diagnose(edited(survey, without_token)))
    for address in addresses:
        check_verdict(full, diagnose(behind_firewall(survey, [address])))
        check_verdict(full, diagnose(behind_firewall(survey, set(addresses) - {address})))
    for removal in REMOVALS:
        for chosen in (addresses, *([address] for address in addresses)):
            partial = reduced(survey, removal, chosen)
            check_verdict(full, diagnose(partial))
            check_verdict(full, diagnose(with_filtered_ports(partial)))


@pytest.mark.hypothesis
@settings(max_examples=scaled(200))
@given(st.sampled_from(NAMES), st.data())
def test_combined_removals(name: str, data: st.DataObject) -> None:
    survey = recorded(name)
    removals = st.tuples(st.sampled_from(list(REMOVALS)), st.sets(st.sampled_from(addresses_in(survey)), min_size=1))
    for removal, addresses in data.draw(st.lists(removals, max_size=5)):
        survey = reduced(survey, removal, addresses)
    if data.draw(st.booleans(), label="Raft ports are filtered"):
        survey = with_filtered_ports(survey)
    partial = diagnose(survey)
    check_verdict(diagnose(recorded(name)), partial)
    check_model(partial)
