"""During a fault, a membership request has the same results in a default simulated cluster as in the agent tier.

The same seed elects different leaders in the two tiers. So they agree if each fact that one of them shows is also shown
by the other one, with any of the first seeds.
"""

from functools import cache
from itertools import product
from typing import get_args

import pytest

from raftsim.faults.kinds.links import CutLinks
from raftsim.faults.kinds.processes import Crash, Pause
from raftsim.server import requests
from tests.conformance.allowed_differences import may_be_caused_by_tcp
from tests.conformance.faulty_clusters import LEADER, distinct, faults_among, voters
from tests.conformance.implementations import AGENT, PROTOCOL
from tests.conformance.membership_during_faults import NOTICE_S, REQUESTS, Case, cases, observe
from tests.depth import DEPTH, scaled

SEEDS = 40
BY_NAME = {str(request): request for request in REQUESTS}
# The size of the cluster matters most for the requests that change its voters or its leader.
QUORUM_CHANGES = (
    "delete by id (n1)",
    "delete by id (n2)",
    "transfer by id (n2)",
    "change to non-voter (n1)",
    "change to voter (non-voter)",
    "replace the leader (non-voter)",
    "remove with the leader (n2)",
    "force-leave with prune=false (n2)",
    "leave (n1)",
)
FOLLOWERS_APART = CutLinks(frozenset({("n2", "n3"), ("n3", "n2")}))


def differences(case, *, cuts_like_live=False):
    """Return the facts that only one tier shows, each with the tier's name."""

    @cache
    def facts(tier, seed):
        return observe(case, tier, seed, cuts_like_live=cuts_like_live and tier == AGENT)

    return [
        f"{tier}: {fact}"
        for tier, other in ((AGENT, PROTOCOL), (PROTOCOL, AGENT))
        for fact in sorted(facts(tier, 0))
        if not any(fact in facts(other, seed) for seed in range(SEEDS))
    ]


def mismatch(case):
    """Describe how the tiers differ, or return "" if they agree."""
    found = differences(case)
    cuts = case.fault.targets if isinstance(case.fault, CutLinks) else ()
    if found and cuts and all(may_be_caused_by_tcp(cuts, difference) for difference in found):
        found = differences(case, cuts_like_live=True)
    return f"{case}: {found}" if found else ""


@pytest.mark.parametrize(("size", "name"), [*product([3], BY_NAME), *product([5], QUORUM_CHANGES)])
@pytest.mark.timeout(600)
@pytest.mark.sampled(4)
def test_tiers_agree(size, name):
    count = None if DEPTH == "release" else scaled(3)
    if problems := [*filter(None, map(mismatch, cases(size, BY_NAME[name])[:count]))]:
        pytest.fail("\n".join(problems), pytrace=False)


@pytest.mark.parametrize(
    ("fault", "delay_s", "name", "via", "fact"),
    [
        (FOLLOWERS_APART, 0, "delete by id (n1)", LEADER, "response: 500 refused"),
        (FOLLOWERS_APART, NOTICE_S, "transfer by id (n1)", LEADER, "during the fault, failure tolerance: 0"),
        (
            CutLinks(frozenset({("n1", "n2"), ("n2", "n1")})),
            0,
            "leave (n2)",
            LEADER,
            "after the fault, voters: ['n1', 'n3']",
        ),
        (Pause(LEADER), 0, "leave (non-voter)", LEADER, "left: False"),
        (Crash(LEADER), 0, "ask to join (new)", "n3", "after the fault, non-voters: ['n4']"),
    ],
)
def test_tiers_agree_where_they_once_differed(fault, delay_s, name, via, fact):
    case = Case(3, fault, delay_s, BY_NAME[name], via)
    assert not differences(case)
    assert fact in observe(case, PROTOCOL, 0)


@pytest.mark.parametrize("tier", [PROTOCOL, AGENT])
@pytest.mark.parametrize("cuts", ["n1>n3 n2>n3", "n1>n2 n1>n3 n2>n3 n3>n1"])
def test_leave_during_a_cut_takes_effect_after_the_heal(tier, cuts):
    fault = CutLinks(frozenset(tuple(link.split(">")) for link in cuts.split()))
    facts = observe(Case(3, fault, NOTICE_S, BY_NAME["leave (n2)"], LEADER), tier, 0, cuts_like_live=tier == AGENT)
    assert "after the fault, voters: ['n1', 'n3']" in facts


def test_every_membership_request_is_compared():
    others = {requests.Command, requests.Query, requests.SetCompaction, requests.RestoreStep, requests.RenewLock}
    kinds = {kind for kind in get_args(requests.Request) if kind not in others and not kind.__name__.startswith("Read")}
    assert {request.kind for request in REQUESTS} == kinds


def test_every_partition_of_three_servers_is_generated():
    """There are 16 directed graphs with three nodes (OEIS A000273), and one of them has no cut."""
    partitions = [fault for fault in faults_among(voters(3)) if isinstance(fault, CutLinks)]
    assert len([*distinct(partitions, voters(3))]) == 15
