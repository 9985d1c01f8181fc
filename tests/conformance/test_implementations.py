"""The protocol tier and both fixtures behave like the agent tier, which runs the real agent deterministically.

A suite drives one cluster through many cases. For each, it calls `observe` with a function that returns a set of facts.
"""

import re
from functools import cache

import pytest

from tests.conformance.allowed_differences import ALLOWED
from tests.conformance.fault_cases import CURRENT, faults
from tests.conformance.fault_evidence import STILL_STRIKES, STRUCK
from tests.conformance.implementations import AGENT, LIVE, PROTOCOL, VIRTUAL, run_on
from tests.conformance.membership_cases import membership
from tests.conformance.route_cases import routes, routes_with_acls

SUITES = (routes, membership, faults)


@cache
def reference(suite, **options):
    """Return the agent tier's facts for each case."""
    facts = {}

    def observe(case, read):
        assert case not in facts
        facts[case] = read()

    run_on(AGENT, lambda adapter: suite(adapter, observe), **options)
    return facts


def mismatch(implementation, case, expected, actual):
    """Describe what's wrong with an implementation's facts, or return "" if nothing is."""
    missing, extra = expected - actual, actual - expected
    for allowed in ALLOWED:
        if implementation in allowed.implementations and re.match(allowed.cases, case):
            excused = {fact for fact in extra if re.match(allowed.has, fact)}
            if not excused:
                return f"{case}: an allowed difference no longer occurs: {allowed.reason}"
            extra -= excused
            missing = {fact for fact in missing if not re.match(allowed.lacks, fact)}
    return f"{case}: lacks {sorted(missing)}, has {sorted(extra)}" if missing or extra else ""


def compare(implementation, suite, directory=None, **options):
    expected = reference(suite, **options)
    results = {}

    def run_suite(adapter):
        def observe(case, read):
            def matches():
                results[case] = mismatch(implementation, case, expected[case], read())
                return not results[case]

            if adapter.is_live:  # Live servers can take any amount of time to get there.
                assert adapter.wait(matches), results[case]
            else:
                matches()

        suite(adapter, observe)

    run_on(implementation, run_suite, directory, **options)
    assert results.keys() == expected.keys()
    if problems := [*filter(None, results.values())]:
        pytest.fail("\n".join(problems), pytrace=False)


@pytest.mark.parametrize(
    "implementation", [PROTOCOL, VIRTUAL, pytest.param(LIVE, marks=[pytest.mark.live, pytest.mark.integration])]
)
@pytest.mark.parametrize("suite", SUITES)
@pytest.mark.timeout(600)
def test_matches_the_agent_tier(suite, implementation, tmp_path):
    compare(implementation, suite, tmp_path)


@pytest.mark.parametrize("suite", [routes_with_acls, membership])
def test_tiers_match_with_settings_that_virtual_cluster_lacks(suite):
    compare(PROTOCOL, suite, acl=suite is routes_with_acls, raft_protocol=3)


def test_every_fault_strikes_and_ends_in_the_agent_tier():
    """Otherwise, the implementations would also agree if none of them injected or repaired anything."""
    for case, facts in reference(faults).items():
        if case.endswith("injected"):
            assert facts & {STRUCK, "down"}, case
        else:
            assert STILL_STRIKES not in facts, case
            assert CURRENT in facts or case.startswith("rot "), case  # A repair doesn't restore a flipped bit.


def test_every_allowed_difference_has_a_case_and_must_occur():
    cases = {case: facts for suite in SUITES for case, facts in reference(suite).items()}
    for allowed in ALLOWED:
        case = next(filter(re.compile(allowed.cases).match, cases), None)
        assert case, allowed
        assert "no longer occurs" in mismatch(allowed.implementations[0], case, cases[case], cases[case])
