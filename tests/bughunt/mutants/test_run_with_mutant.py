"""A mutant in a copy of the package has no effect on the real package."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from contextlib import closing
from typing import Any

import pytest

from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.run_with_mutant import Copy, Planted
from raftsim.bughunt.swarm.swarm_run import play
from raftsim.raft import commitment, quorum
from raftsim.raft.raft import Raft


@pytest.fixture
def copy() -> Copy:
    return Copy()


def test_its_classes_and_functions_are_its_own(copy: Copy) -> None:
    assert copy.module("raft.raft").Raft is not Raft
    assert copy.module("raft.raft").Raft is copy.module("server.request_router").Raft
    assert copy.module("raft.commitment").committed_index is copy.module("raft.quorum").committed_index
    assert copy.module("raft.commitment").committed_index is not quorum.committed_index
    copy.close()


@pytest.mark.slow
def test_what_it_imports_late_is_of_the_copy_too(copy: Copy) -> None:
    scenario = copy.module("scenario.language.load").parse("name: x\nsteps:\n  - run: 1s\n", "x.yaml")
    report = copy.module("scenario.runner").play_simulated(scenario, 1, lambda _: None)
    assert type(report).__module__ == f"{copy.name}.scenario.steps.run_report"
    assert report.verdict == "pass"
    copy.close()


@pytest.mark.slow
def test_it_does_what_the_package_does(copy: Copy) -> None:
    assert copy.module("bughunt.swarm.swarm_run").play(3, 2.0).digest == play(3, 2.0).digest
    copy.close()


def test_nothing_of_it_is_left_when_it_is_closed(copy: Copy) -> None:
    copy.module("raft.raft")
    copy.close()
    assert not [name for name in sys.modules if name.partition(".")[0] == copy.name]
    with pytest.raises(ImportError):
        copy.module("raft.raft")


def test_a_mutant_is_felt_by_all_of_its_copy_and_by_nobody_else() -> None:
    before = commitment.advance_commit
    with closing(Planted("commit-prior-term")) as copy:
        there = copy.module("raft.commitment")
        planted = there.advance_commit
        assert "with a mutant" in planted.__code__.co_filename
        assert commitment.advance_commit is before
    assert there.advance_commit is not planted
    assert there.advance_commit.__code__.co_filename == there.__file__


def test_a_copy_is_healed_for_the_next_mutant() -> None:
    """After a mutant is removed, every function that it replaced is restored, also in other modules."""
    with closing(Planted("commit-prior-term")) as copy:
        package = copy.module("raft.raft").__name__.partition(".")[0]
    healthy = _functions(package)
    for id in CATALOGUE:
        Planted(id).close()
    after = _functions(package)
    assert not [place for place, function in healthy.items() if after[place] is not function]


def _functions(package: str) -> dict[tuple[str, ...], object]:
    """All functions and values of the modules, their tables and their classes, by location."""
    spaces: dict[tuple[str, ...], Mapping[Any, object]] = {
        (name,): vars(module) for name, module in sys.modules.items() if name.partition(".")[0] == package
    }
    for (name,), space in list(spaces.items()):
        spaces |= {(name, key): value for key, value in space.items() if isinstance(value, dict)}
        spaces |= {(name, key): vars(value) for key, value in space.items() if isinstance(value, type)}
    return {(*place, str(key)): value for place, space in spaces.items() for key, value in space.items()}


def test_tables_refer_to_what_was_planted(copy: Copy) -> None:
    raft, election = copy.module("raft.raft"), copy.module("raft.election")
    kinds = [kind for kind, handler in raft.HANDLERS.items() if handler is election.on_vote]

    def deaf(*_: object) -> None: ...

    copy.module("bughunt.mutants.mutant").replace(election, "on_vote", deaf)
    assert election.on_vote is deaf
    assert kinds
    assert all(raft.HANDLERS[kind] is deaf for kind in kinds)
    copy.close()


def test_a_mutant_that_has_gone_stale_is_known(copy: Copy) -> None:
    replace, raft = copy.module("bughunt.mutants.mutant").replace, copy.module("raft.raft").Raft
    with pytest.raises(AttributeError, match="no_such_method"):
        replace(raft, "no_such_method", lambda: None)
    copy.close()


def test_judges_and_world_are_out_of_reach(copy: Copy) -> None:
    replace = copy.module("bughunt.mutants.mutant").replace
    with pytest.raises(AssertionError, match=r"mutants can't patch check\.violation"):
        replace(copy.module("check.violation").Violation, "__str__", lambda _: "")
    copy.close()
