"""Finding when a failure became inevitable, using steps and bugs for which the answer is known."""

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.run_reproducer import reproducer_file
from raftsim.bughunt.mutants.run_with_mutant import package
from raftsim.bughunt.shrink.branched_run import Branch, RunBranch, RunOutcome
from raftsim.bughunt.shrink.inevitable import ATTEMPTS, RESEED, BranchPoint, Search

EVENTS = 1000


@given(st.integers(0, EVENTS))
@example(0)
@example(EVENTS)
def test_search_brackets_the_point_of_no_return(lost: int) -> None:
    """Events come in threes. Before event `lost`, new random numbers can save the run, but skipping steps can't."""

    def run_branch(_: str, __: int, branch: Branch | None) -> RunOutcome:
        if branch is None:
            return RunOutcome(
                "failed_check", "reason", passed=False, time_s=1.0, line=None, events=EVENTS, branched_at=0
            )
        after = -(-branch.events // 3) * 3
        saved = after < lost and branch.attempt == ATTEMPTS and not branch.skip_steps
        branched_at = 0 if after >= EVENTS else after
        return RunOutcome("", "", passed=saved, time_s=1.0, line=None, events=EVENTS, branched_at=branched_at)

    search = Search("", 0, run_branch, lambda _: None)
    last = (lost - 1) // 3 * 3
    found = (BranchPoint(last, RESEED), BranchPoint(min(last + 3, EVENTS), ""))
    assert search.run() == (found if lost else None)
    assert search.runs <= 1 + 2 * ATTEMPTS * 11


def run_with(mutant: str) -> RunBranch:
    run_branch: RunBranch = package(mutant).module("bughunt.shrink.branched_run").run_branch
    return run_branch


@pytest.mark.integration
def test_point_of_no_return_exists_only_if_bug_needs_a_fault() -> None:
    restart = "entries-before-term"
    search = Search(reproducer_file(CATALOGUE[restart]).read_text(), 1, run_with(restart), lambda _: None)
    found = search.run()
    assert found is not None
    assert found[0].events == 113  # n3 is restarted
    assert found[1].events == search.failed.events
    election = "match-seeded"
    assert Search(reproducer_file(CATALOGUE[election]).read_text(), 1, run_with(election), lambda _: None).run() is None
