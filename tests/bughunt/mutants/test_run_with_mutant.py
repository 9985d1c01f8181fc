"""Test that a mutant injected into a copy of the package doesn't affect the real package."""

import sys
from collections.abc import Mapping
from contextlib import closing
from typing import Any

import pytest

from raftsim.agent_sim.world import AgentWorld
from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.run_with_mutant import Copy, MutatedPackage
from raftsim.bughunt.swarm.swarm_run import run
from raftsim.raft import commitment, quorum
from raftsim.raft.raft import Raft
from tests.agent_sim.steps import put

pytestmark = pytest.mark.integration


@pytest.fixture
def copy() -> Copy:
    return Copy()


def test_copy_has_separate_classes_and_functions(copy: Copy) -> None:
    assert copy.module("raft.raft").Raft is not Raft
    assert copy.module("raft.raft").Raft is copy.module("server.request_router").Raft
    assert copy.module("raft.commitment").committed_index is copy.module("raft.quorum").committed_index
    assert copy.module("raft.commitment").committed_index is not quorum.committed_index
    copy.close()


def test_lazy_imports_resolve_to_the_copy(copy: Copy) -> None:
    scenario = copy.module("scenario.language.load").parse("name: x\nsteps:\n  - run: 1s\n", "x.yaml")
    report = copy.module("scenario.runner").run_simulated(scenario, 1, lambda _: None)
    assert type(report).__module__ == f"{copy.name}.scenario.steps.run_report"
    assert report.verdict == "pass"
    copy.close()


def test_copy_behaves_like_the_real_package(copy: Copy) -> None:
    assert copy.module("bughunt.swarm.swarm_run").run(3, 2.0).digest == run(3, 2.0).digest
    copy.close()


def test_copy_of_the_agent_behaves_the_same_with_its_own_state_machine(copy: Copy) -> None:
    applied = []
    sessions = copy.module("machine.sessions").Sessions
    apply = sessions.apply
    sessions.apply = lambda *arguments: applied.append(arguments) or apply(*arguments)
    digests = set()
    for world in (AgentWorld(), copy.module("agent_sim.world").AgentWorld()):
        with world:
            put(world, "value")
        digests.add(world.digest)
    copy.close()
    assert applied
    assert len(digests) == 1


def test_mutant_is_removed_from_modules_that_were_imported_later(copy: Copy) -> None:
    copy.module("bughunt.mutants.catalogue").CATALOGUE["sole-server-skips-search"].inject()
    agent = copy.module("agent.agent")
    copy.module("bughunt.mutants.mutant").restore()
    assert agent.decide_startup is copy.module("agent.startup").decide_startup
    copy.close()


def test_closing_a_copy_unloads_its_modules(copy: Copy) -> None:
    copy.module("raft.raft")
    copy.close()
    assert not [name for name in sys.modules if name.partition(".")[0] == copy.name]
    with pytest.raises(ImportError):
        copy.module("raft.raft")


def test_mutant_affects_only_its_copy() -> None:
    before = commitment.advance_commit
    with closing(MutatedPackage("commit-prior-term")) as copy:
        copied = copy.module("raft.commitment")
        patched = copied.advance_commit
        assert "with a mutant" in patched.__code__.co_filename
        assert commitment.advance_commit is before
    assert copied.advance_commit is not patched
    assert copied.advance_commit.__code__.co_filename == copied.__file__


def test_copy_is_restored_for_the_next_mutant() -> None:
    """Removing a mutant restores every function that it replaced, including references in other modules."""
    with closing(MutatedPackage("commit-prior-term")) as copy:
        package = copy.module("raft.raft").__name__.partition(".")[0]
    originals = _functions(package)
    for id in CATALOGUE:
        MutatedPackage(id).close()
    after = _functions(package)
    assert not [place for place, function in originals.items() if after[place] is not function]


def _functions(package: str) -> dict[tuple[str, ...], object]:
    """Return every value in the package's modules, module-level dicts, and classes, keyed by location."""
    spaces: dict[tuple[str, ...], Mapping[Any, object]] = {
        (name,): vars(module) for name, module in sys.modules.items() if name.partition(".")[0] == package
    }
    for (name,), space in list(spaces.items()):
        spaces |= {(name, key): value for key, value in space.items() if isinstance(value, dict)}
        spaces |= {(name, key): vars(value) for key, value in space.items() if isinstance(value, type)}
    return {(*place, str(key)): value for place, space in spaces.items() for key, value in space.items()}


def test_dispatch_tables_use_the_replacement(copy: Copy) -> None:
    raft, election = copy.module("raft.raft"), copy.module("raft.election")
    kinds = [kind for kind, handler in raft.HANDLERS.items() if handler is election.on_vote]

    def ignore(*_: object) -> None: ...

    copy.module("bughunt.mutants.mutant").replace(election, "on_vote", ignore)
    assert election.on_vote is ignore
    assert kinds
    assert all(raft.HANDLERS[kind] is ignore for kind in kinds)
    copy.close()


def test_replacing_a_missing_function_fails(copy: Copy) -> None:
    replace, raft = copy.module("bughunt.mutants.mutant").replace, copy.module("raft.raft").Raft
    with pytest.raises(AttributeError, match="no_such_method"):
        replace(raft, "no_such_method", lambda: None)
    copy.close()


def test_checkers_cannot_be_patched(copy: Copy) -> None:
    replace = copy.module("bughunt.mutants.mutant").replace
    with pytest.raises(AssertionError, match=r"mutants can't patch check\.violation"):
        replace(copy.module("check.violation").Violation, "__str__", lambda _: "")
    copy.close()
